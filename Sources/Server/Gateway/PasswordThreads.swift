import ClusterClient
import Crypto
import Gateway
import Linux
import Records

/// Threads that hash passwords, so that the loop goes on meanwhile.
final class PasswordThreads {
    static let threadCount = 2
    /// Passwords that wait or are at work. One more is `rate-limit-exceeded`.
    static let limit = 64

    struct Job: Sendable {
        let exchange: ExchangeID
        let work: PasswordWork
    }

    struct Result: Sendable {
        let exchange: ExchangeID
        let work: PasswordWork
        /// nil when OpenSSL could not hash the password.
        let digest: [UInt8]?
        /// At `work.otherCost`.
        let otherDigest: [UInt8]?
    }

    /// Passwords that are hashed or wait for it.
    var pendingCount: Int = 0
    private let threads: WorkerThreads<Job>

    /// Starts the threads; `report` is called on them.
    init(report: @escaping @Sendable (Result) -> Void) throws(SystemError) {
        threads = try WorkerThreads(count: Self.threadCount, name: "password") { job in
            report(Self.run(job))
        }
    }

    private static func run(_ job: Job) -> Result {
        func digest(_ cost: PasswordHash.Cost) -> [UInt8]? {
            Scrypt.hash(
                job.work.password, salt: job.work.salt, logN: cost.logN, r: cost.r, p: cost.p,
                byteCount: PasswordHash.digestByteCount)
        }
        return Result(
            exchange: job.exchange, work: job.work, digest: digest(job.work.cost),
            otherDigest: job.work.otherCost.flatMap(digest))
    }

    func perform(_ job: Job) { threads.perform(job, number: Int(job.exchange.value)) }

    func stop() { threads.stop() }
}

extension Refusal {
    static let cannotHash = Refusal(
        .applicationCrash,
        "This gateway cannot check or set passwords: OpenSSL refuses scrypt, as in FIPS mode, or has "
            + "no memory for it. Use a token, or a gateway on another host.")
}
