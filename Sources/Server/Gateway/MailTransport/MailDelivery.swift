package import Delivery
package import Linux

/// How a gateway hands mail over.
package struct MailDelivery: Sendable {
    package enum Way: Sendable {
        /// By Mandrill's API, with the account's key; never logged, never told.
        case mandrill(key: [UInt8])
        case smtp(SMTPEncryption, MailLogin?)
    }

    /// Of Mandrill's API, or of what stands in for it.
    package static let standardEndpoint = "https://mandrillapp.com/api/1.0"

    package let endpoint: ServiceAddress
    let way: Way
    let outbound: OutboundSettings

    package init(endpoint: ServiceAddress, _ way: Way, outbound: OutboundSettings) {
        self.endpoint = endpoint
        self.way = way
        self.outbound = outbound
    }
}

/// How a gateway logs in to an SMTP server.
package enum MailLogin: Sendable {
    case password(CurlCredentials)
    case oauth(user: String, MailTokens)
}
