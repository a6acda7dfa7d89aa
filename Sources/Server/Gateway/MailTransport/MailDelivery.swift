import Delivery
package import Gateway
package import Linux

/// How a gateway hands mail over.
package struct MailDelivery: Sendable {
    package enum Way: Sendable {
        /// By Mandrill's API, with the account's key; never logged, never told.
        case mandrill(key: [UInt8])
        case smtp(MailLogin?)
    }

    /// Of Mandrill's API, or of what stands in for it.
    package static let standardEndpoint = "https://mandrillapp.com/api/1.0"

    package let endpoint: ServiceAddress
    let way: Way
    /// nil for plain text.
    let security: TLSContext?
    let names = AddressBook()

    package init(endpoint: ServiceAddress, _ way: Way, security: TLSContext?) {
        self.endpoint = endpoint
        self.way = way
        self.security = security
    }
}
