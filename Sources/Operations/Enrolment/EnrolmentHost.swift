import Bytes
import Crypto
package import Records

/// The result of asking one listed host.
package enum EnrolmentReply: Equatable, Sendable {
    /// A fresh response of that host, which has the same secret and list.
    case answered(EnrolmentMessage)
    /// No response came. The text follows the host's name, as in "does not answer".
    case silent(String)
    /// A response came that says nothing of the volume, as in "has another cluster secret".
    case mismatched(String)

    package var message: EnrolmentMessage? {
        if case .answered(let message) = self { message } else { nil }
    }
}

// Invariants:
// - a request changes nothing, so repeating or redirecting one gains nothing
// - a response counts only for the request with its nonce, and only from the host that was asked
// - the two directions have different labels, so a request cannot pose as a response

/// One host of `--cluster-hosts`: it encrypts its own messages, and verifies those of the others.
package struct EnrolmentHost: Sendable {
    /// The part of a response that is meant for one process on a vacant volume.
    package struct Offer: Equatable, Sendable {
        let process: Identifier
        var invitation: String = ""
        var obstacle: String = ""
    }

    package static let secretBytes: Int = 32
    private static let requestLabel: [UInt8] = Array("request".utf8)
    private static let responseLabel: [UInt8] = Array("response".utf8)

    package let name: String
    /// All listed hosts. Only the first one may found a cluster.
    package let hosts: [String]
    package let release: String
    private let key: SecretKey
    private let list: Identifier
    /// Random, and new at each start and after a refused invitation.
    package var process: Identifier
    package var volume: VolumeState = .empty
    package var isFounding: Bool = false
    /// nil unless the host is vacant, or has been without a leader for longer than an election takes.
    package var report: CopyReport?
    /// The offers by the name of their host.
    package var offers: [String: Offer] = [:]

    package init(
        name: String, hosts: [String], secret: [UInt8], release: String, process: Identifier
    ) {
        (self.name, self.hosts, self.release, self.process) = (name, hosts, release, process)
        key = SecretKey(for: "daybook enrolment", from: secret)
        let digest = SHA256().hash(Array(hosts.joined(separator: ",").utf8))
        list = Identifier(digest.span, at: 0)
    }

    package var others: [String] { hosts.filter { $0 != name } }

    /// `nonce` and `salt` must be random. The salt is the nonce of `SecretKey.encrypt`.
    package func request(to other: String, nonce: Identifier, salt: [UInt8]) -> [UInt8] {
        key.encrypt(message(to: other, nonce: nonce).bytes, label: Self.requestLabel, nonce: salt)
    }

    /// nil unless the request was made with the secret.
    package func response(to bytes: [UInt8], salt: [UInt8]) -> [UInt8]? {
        guard let request = open(bytes, label: Self.requestLabel) else { return nil }
        var response = message(to: request.sender, nonce: request.nonce)
        if request.release == release { response.report = report }
        if request.addressee == name, request.list == list, let offer = offers[request.sender],
            offer.process == request.process
        {
            (response.invitation, response.obstacle) = (offer.invitation, offer.obstacle)
        }
        return key.encrypt(response.bytes, label: Self.responseLabel, nonce: salt)
    }

    /// Verifies the response to `request(to: other, nonce: nonce)`.
    package func reply(in bytes: [UInt8], from other: String, nonce: Identifier) -> EnrolmentReply {
        guard let response = open(bytes, label: Self.responseLabel), response.nonce == nonce,
            response.addressee == name
        else { return .mismatched("sends a response that cannot be verified") }
        guard response.sender == other else {
            return .mismatched("leads to a host that calls itself \(response.sender)")
        }
        return response.list == list
            ? .answered(response) : .mismatched("has another list of hosts")
    }

    private func open(_ bytes: [UInt8], label: [UInt8]) -> EnrolmentMessage? {
        key.decrypt(bytes, label: label).flatMap(EnrolmentMessage.init(parsing:))
    }

    private func message(to other: String, nonce: Identifier) -> EnrolmentMessage {
        var message = EnrolmentMessage()
        (message.sender, message.addressee, message.nonce) = (name, other, nonce)
        (message.process, message.list, message.release) = (process, list, release)
        (message.volume, message.isFounding) = (volume, isFounding)
        return message
    }
}
