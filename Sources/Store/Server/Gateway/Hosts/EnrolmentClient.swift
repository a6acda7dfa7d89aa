import Crypto
package import Enrolment
import Gateway
import HTTPWire
import Linux
import Records

/// Asks the other hosts of `--cluster-hosts` about their volumes. The messages protect themselves, so
/// any certificate will do.
package struct EnrolmentClient: Sendable {
    private let names: AddressBook = .init()
    private let addresses: @Sendable (String) -> [String]

    /// `addresses` gives each `HOST:PORT` at which a host may answer, the usual one first.
    package init(addresses: @escaping @Sendable (String) -> [String]) { self.addresses = addresses }

    /// Asks all at once, and blocks until each has responded or timed out.
    package func askOthers(as host: EnrolmentHost) -> [String: EnrolmentReply] {
        let tasks = host.others.map { other in
            (other, try? BackgroundTask(name: "enrol") { ask(other, as: host) })
        }
        return Dictionary(
            uniqueKeysWithValues: tasks.map { ($0, $1?.result() ?? .silent("could not be asked")) }
        )
    }

    private func ask(_ other: String, as host: EnrolmentHost) -> EnrolmentReply {
        var candidates: [SocketAddress] = []
        for address in addresses(other) {
            do {
                candidates += try names.waitForAddresses(
                    of: address, nanoseconds: PortProbe.timeoutNanoseconds)
            } catch { return .silent("has no address (\(error.reason))") }
        }
        let nonce = Identifier(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
        let body = host.request(
            to: other, nonce: nonce, salt: RandomBytes.make(count: SecretKey.nonceByteCount))
        var reason: String?
        for candidate in candidates {
            switch PortProbe(name: other, trusts: []).ask(candidate, enrolling: body) {
            case .failure(let error): reason = reason ?? "\(error)"
            case .success(let reply):
                return EnrolmentRoute.reply(
                    status: reply.head.status, reply.body, from: other, to: host, nonce: nonce)
            }
        }
        return .silent("does not answer (\(reason ?? "no address"))")
    }
}
