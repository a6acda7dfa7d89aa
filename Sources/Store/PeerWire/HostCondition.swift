import Bytes
package import Records

/// The part of a node's status about its machine, and the machines around it.
package struct HostCondition: Equatable, Sendable {
    /// A machine from which the cluster that this one was restored from has connected.
    package struct OldHost: Equatable, Sendable {
        /// The numeric address that the connection came from.
        package let address: String
        /// Its node in the old cluster; nil if only a gateway has connected.
        package let node: NodeID?

        package init(address: String, node: NodeID?) { (self.address, self.node) = (address, node) }
    }

    /// Items of each list in a status. Further ones are left out.
    package static let limit: Int = 32

    /// The time on which the members' clocks agree; nil for a single node, and while too few are known.
    package var agreedTime: Timestamp?
    package var oldHosts: [OldHost] = []
    /// The systemd unit that runs the node, if it is not enabled; otherwise empty.
    package var disabledUnit: String = ""
    /// The addresses that the node uses, and that it cannot look up at present.
    package var unresolvedAddresses: [String] = []

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let time: Int64 = try cursor.integer(bytes)
        // The bound keeps later arithmetic from overflowing.
        guard time == .min || time.magnitude < 1 << 60 else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        agreedTime = time == .min ? nil : Timestamp(microseconds: time)
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            let id: UInt32 = try cursor.integer(bytes)
            oldHosts.append(
                OldHost(address: try cursor.text(bytes), node: id == 0 ? nil : NodeID(id)))
        }
        disabledUnit = try cursor.text(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            unresolvedAddresses.append(try cursor.text(bytes))
        }
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: agreedTime?.microseconds ?? .min)
        payload.append(UInt8(min(oldHosts.count, Self.limit)))
        for host in oldHosts.prefix(Self.limit) {
            payload.append(littleEndian: host.node?.value ?? 0)
            payload.append(counted: host.address)
        }
        payload.append(counted: disabledUnit)
        payload.append(UInt8(min(unresolvedAddresses.count, Self.limit)))
        for address in unresolvedAddresses.prefix(Self.limit) { payload.append(counted: address) }
    }
}
