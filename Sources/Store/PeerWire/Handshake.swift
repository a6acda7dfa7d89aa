package import Bytes
package import Records

/// Who opens a connection to a node.
package enum PeerRole: UInt8, Sendable {
    case node = 1
    /// A gateway, or a tool that speaks to nodes directly.
    case gateway = 2
}

/// The first frame in each direction: `hello` from who connects, `welcome` from who accepts.
package struct Handshake: Equatable, Sendable {
    private static let magic: UInt32 = 0x314B_4244

    package let role: PeerRole
    package let clusterID: Identifier
    /// The sender's id; nil for gateways.
    package let node: NodeID?
    /// The sender's disk incarnation; zero for gateways.
    package let incarnation: Identifier
    package let versions: ClosedRange<UInt16>
    /// Of a node that opens a connection; nil from others, and from one that repairs its log.
    package let claim: Claim?

    /// What a node has on its disk, and by which term.
    package struct Claim: Equatable, Sendable {
        /// The newest that it knows: within it nothing was cut that is acknowledged.
        package let term: Term
        /// The end of its log.
        package let last: LogPosition

        package init(term: Term, last: LogPosition) {
            self.term = term
            self.last = last
        }
    }

    package init(
        role: PeerRole, clusterID: Identifier, node: NodeID?, incarnation: Identifier,
        versions: ClosedRange<UInt16> = PeerVersion.spoken, claim: Claim? = nil
    ) {
        self.claim = claim
        self.role = role
        self.clusterID = clusterID
        self.node = node
        self.incarnation = incarnation
        self.versions = versions
    }

    package init(_ range: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(range)
        guard try cursor.integer(bytes, as: UInt32.self) == Self.magic else {
            throw ByteDefect(offset: range.lowerBound)
        }
        let lowest = try cursor.integer(bytes, as: UInt16.self)
        let highest = try cursor.integer(bytes, as: UInt16.self)
        guard lowest <= highest, let role = PeerRole(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset)
        }
        versions = lowest...highest
        self.role = role
        clusterID = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        let id = try cursor.integer(bytes, as: UInt32.self)
        node = id == 0 ? nil : NodeID(id)
        incarnation = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        claim = cursor.remaining == 0 ? nil : try Claim(&cursor, bytes)
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: Self.magic)
        payload.append(littleEndian: versions.lowerBound)
        payload.append(littleEndian: versions.upperBound)
        payload.append(role.rawValue)
        clusterID.append(to: &payload)
        payload.append(littleEndian: node?.value ?? 0)
        incarnation.append(to: &payload)
        claim?.append(to: &payload)
    }

    /// What both sides of the connection speak; nil: nothing in common.
    package var common: PeerVersion? { PeerVersion(common: versions) }

    /// The same of a node whose log has these rules: what was spoken before them is not any more.
    package func under(_ rules: LogRules) -> Handshake {
        let lowest = max(versions.lowerBound, rules.spoken.rawValue)
        return Handshake(
            role: role, clusterID: clusterID, node: node, incarnation: incarnation,
            versions: lowest...max(lowest, versions.upperBound), claim: claim)
    }

    /// The same with what the node has now.
    package func claiming(_ claim: Claim) -> Handshake {
        Handshake(
            role: role, clusterID: clusterID, node: node, incarnation: incarnation,
            versions: versions, claim: claim)
    }

    /// Why this side does not talk to `other`, or nil when it does.
    package func objection(to other: Handshake) -> String? {
        if let reason = objection(to: other.versions, of: other) { return reason }
        // The id of this one is not told: without certificates it is all that lets anybody in.
        if other.clusterID != clusterID { return "the two are of different clusters" }
        if other.role == .node, other.node == nil { return "a node without an id" }
        if let node = other.node, node == self.node { return "node id \(node) is mine" }
        return nil
    }
}

extension Handshake {
    /// Either side reads it: it says which one is too old, and what to do.
    private func objection(to other: ClosedRange<UInt16>, of sender: Handshake) -> String? {
        guard !versions.overlaps(other) else { return nil }
        let isOld = other.upperBound < versions.lowerBound
        let (old, needed) = isOld ? (sender, versions) : (self, other)
        let name = old.node.map { "node \($0)" } ?? "the gateway"
        let remedy =
            PeerVersion.isRetired(UInt64(old.versions.upperBound))
            ? PeerVersion.restartRemedy : "start it with the release that they run"
        return "\(name) speaks protocol version \(old.versions.upperBound), and the others need "
            + "\(needed.lowerBound): \(remedy)"
    }
}

extension Handshake.Claim {
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        term = Term(try cursor.integer(bytes))
        let last = Term(try cursor.integer(bytes))
        self.last = LogPosition(term: last, index: LogIndex(try cursor.integer(bytes)))
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: term.value)
        payload.append(littleEndian: last.term.value)
        payload.append(littleEndian: last.index.value)
    }
}

/// Why a node does not talk to who connected: the payload of a `refusal`.
package struct HandshakeRefusal: Equatable, Sendable {
    /// What the refused node makes of it. The number is the wire's.
    package enum Code: UInt8, CaseIterable, Sendable {
        case other = 0
        /// It is no member.
        case notMember = 1
        /// The member has another disk.
        case otherDisk = 2
        /// Its disk went back to an earlier state.
        case wentBack = 3
        /// The answer to a `Knock`: this node connects to the sender's address.
        case callsBack = 4
        /// The answer to a `Knock`: this node will not connect to the sender.
        case noAddress = 5
        /// This node belongs to a new cluster, which was restored from the other's.
        case restored = 6
    }

    package let code: Code
    /// A sentence for people.
    package let reason: String

    package init(_ code: Code, _ reason: String) {
        self.code = code
        self.reason = reason
    }

    package var answersKnock: Bool { code == .callsBack || code == .noAddress }

    /// The reason, for the log and the status. A server with a retired protocol advises a rolling
    /// upgrade, so its advice is replaced.
    package var explanation: String {
        guard Self.retiredProtocol(in: reason) != nil else { return reason }
        return "\(reason.prefix { $0 != ":" }): \(PeerVersion.restartRemedy)"
    }

    /// The protocol that a reason names, if this release no longer speaks it. A refusal has no
    /// field for the sender's versions, so this reads the sentence of `Handshake.objection`.
    package static func retiredProtocol(in reason: String) -> UInt64? {
        let words = reason.prefix { $0 != "," }.split(separator: " ").suffix(4)
        guard words.starts(with: ["speaks", "protocol", "version"]),
            let number = words.last.flatMap({ UInt64($0) }), PeerVersion.isRetired(number)
        else { return nil }
        return number
    }

    /// Reads what can be read.
    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) {
        var cursor = ByteCursor(payload)
        reason = (try? cursor.text(bytes)) ?? "no reason that can be read"
        let number = try? cursor.integer(bytes, as: UInt8.self)
        code = number.flatMap { Code(rawValue: $0) } ?? .other
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(counted: reason)
        payload.append(code.rawValue)
    }
}
