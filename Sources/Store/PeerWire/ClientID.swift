/// A connection to a gateway or tool, as the driver numbers them; never used twice.
package struct ClientID: Hashable, Sendable {
    package let value: UInt64

    package init(_ value: UInt64) { self.value = value }
}
