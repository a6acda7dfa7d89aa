import ClusterClient
import Crypto
import Gateway
import Ledger
import Linux
import PeerWire
import Records

// Hashes passwords on other threads, so that the loop goes on meanwhile.

extension GatewayServer {
    /// Passwords that are checked or wait for it. One more is `rate-limit-exceeded`.
    private static let hashLimit: Int = 64

    func hash(_ work: PasswordWork, _ connection: ClientConnection, now: Instant) {
        guard hashCount < Self.hashLimit else {
            let refusal = Refusal(
                .rateLimitExceeded, "Too many passwords are judged at the moment.")
            work.fail(refusal, at: Self.wall, &core.features.rateLimits)
            return refuse(refusal, on: .compatible, connection, now: now)
        }
        hashCount += 1
        begin(.thread, connection)
        let exchange = connection.exchangeID
        passwords.perform(number: Int(exchange.value)) { [inbox] in
            func hash(_ cost: PasswordHash.Cost) -> [UInt8]? {
                Scrypt.hash(
                    work.password, salt: work.salt, logN: cost.logN, r: cost.r, p: cost.p,
                    byteCount: PasswordHash.digestByteCount)
            }
            let (digest, other) = (hash(work.cost), work.otherCost.flatMap(hash))
            inbox.put { $0.resume(exchange, work, digest: digest, otherDigest: other, now: $1) }
        }
    }

    /// `digest`: nil if OpenSSL could not hash the password.
    private func resume(
        _ exchange: ExchangeID, _ work: PasswordWork, digest: [UInt8]?, otherDigest: [UInt8]?,
        now: Instant
    ) {
        hashCount -= 1
        guard let connection = connection(exchange), case .thread = connection.exchange else {
            return
        }
        guard let digest else { return refuse(.cannotHash, on: .compatible, connection, now: now) }
        let plan = work.resume(
            digest: digest, otherDigest: otherDigest, at: moment(now),
            requestID: connection.requestID, core.state, &core.features.rateLimits)
        carryOut(plan, connection, now: now)
    }
}

extension Refusal {
    static let cannotHash = Refusal(
        .applicationCrash,
        "This gateway cannot check or set passwords: OpenSSL refuses scrypt, as in FIPS mode, or has "
            + "no memory for it. Use a token, or a gateway on another host.")
}
