package import Records
package import Transparency

// Invariants:
// - one request to a witness is under way at a time, and no outcome stops the requests for good
// - a conflict is raised only if the witness rejects a proof, or has a larger checkpoint than the log
//   has after the witness said so. What another gateway had signed is therefore never a conflict
// - a proof that expiry has made impossible is a failure, never a conflict
// - only a valid cosignature ends a conflict

/// How a witness is doing, as one gateway sees it.
package struct WitnessStatus: Equatable, Sendable {
    package let name: String
    /// Events in the checkpoint that it signed last for this gateway.
    package var signedSize: UInt64 = 0
    /// The size of its checkpoint, if the log does not continue that.
    package var conflictSize: UInt64?
    /// Requests in a row that brought no cosignature.
    package var failures: UInt64 = 0
    /// Why the last one did not; nil after a cosignature.
    package var error: String?
}

/// Decides when a witness is asked to cosign, and what its responses mean (C2SP tlog-witness).
package struct WitnessTracker {
    package enum Outcome: Sendable {
        /// The signature line, which is valid.
        case signed(String, NoteBody)
        /// The witness has a checkpoint of this size, and needs a proof from there.
        case hasSize(UInt64)
        /// The proof does not lead from the witness's checkpoint to the log's.
        case inconsistent
        case failed(String)
    }

    private static let secondNanoseconds: UInt64 = 1_000_000_000
    /// The pause after a failure doubles from one second up to this.
    private static let longestPauseSeconds: UInt64 = 60
    /// An idle log is cosigned again after this time, which finds witnesses that fail or are ahead.
    private static let refreshSeconds: UInt64 = 300
    /// Other gateways may move the witness on this often in a row. Once more counts as a failure.
    private static let correctionLimit: Int = 8

    package private(set) var status: WitnessStatus
    /// The size from which the next consistency proof starts.
    package private(set) var oldSize: UInt64 = 0
    private var isAsking: Bool = false
    private var corrections: Int = 0
    private var notBefore: Instant = .zero
    /// nil while a cosignature is wanted, whatever the log's size.
    private var signedAt: Instant?
    /// The size that the log is known to keep provable for the witness.
    private var anchoredSize: UInt64 = 0
    private var isAnchoring: Bool = false

    package init(name: String) { status = WitnessStatus(name: name) }

    /// Whether a request begins now, with a proof from `oldSize`. `logSize`: of the leader's checkpoint.
    package mutating func begin(logSize: UInt64, now: Instant) -> Bool {
        guard !isAsking, now >= notBefore, logSize > 0 || oldSize > 0 else { return false }
        if let signedAt, logSize <= status.signedSize {
            // A smaller size may be only a status that is on its way.
            let seconds: UInt64 = logSize < status.signedSize ? 1 : Self.refreshSeconds
            guard now.nanoseconds(since: signedAt) >= seconds * Self.secondNanoseconds else {
                return false
            }
        }
        (isAsking, signedAt) = (true, nil)
        return true
    }

    /// The cluster gave no proof. `isAbsent`: it said that there is none, rather than failing.
    package mutating func noteNoProof(isAbsent: Bool, logSize: UInt64?, now: Instant) {
        isAsking = false
        if isAbsent, let logSize, oldSize > logSize { return conflict(size: oldSize, now: now) }
        notBefore = now.advanced(byNanoseconds: Self.secondNanoseconds)
    }

    /// The proof from `oldSize` needs hashes of expired events.
    package mutating func noteExpired(now: Instant) {
        let size: UInt64 = oldSize
        // Needs no proof, so the witness says which size it has by now.
        (isAsking, oldSize) = (false, 0)
        // Unless it has just said so, another gateway may have moved it on.
        guard corrections > 0 else { return }
        fail(
            "it has a checkpoint of \(size) events, and the hashes that prove consistency from there "
                + "have expired. Have the witness forget this log", now: now)
    }

    /// The size of its newest cosignature, if the log has to be told of that now.
    package mutating func beginAnchor() -> UInt64? {
        guard !isAnchoring, status.signedSize > anchoredSize else { return nil }
        isAnchoring = true
        return status.signedSize
    }

    /// `size` is nil if the cluster did not respond.
    package mutating func endAnchor(size: UInt64?) {
        isAnchoring = false
        anchoredSize = size ?? anchoredSize
    }

    package mutating func take(_ outcome: Outcome, now: Instant) {
        isAsking = false
        switch outcome {
        case .signed(_, let body):
            status = WitnessStatus(name: status.name, signedSize: body.size)
            (oldSize, corrections, signedAt) = (body.size, 0, now)
        // No log is that long, and nodes refuse to be asked about it.
        case .hasSize(let size) where size >= LogIndex.limit: conflict(size: size, now: now)
        case .hasSize(let size):
            oldSize = size
            corrections += 1
            if corrections > Self.correctionLimit {
                fail("it names another size in every response", now: now)
            }
        case .inconsistent where oldSize > 0: conflict(size: oldSize, now: now)
        case .inconsistent: fail("it rejects even a first checkpoint", now: now)
        case .failed(let reason): fail(reason, now: now)
        }
    }

    private mutating func conflict(size: UInt64, now: Instant) {
        status.conflictSize = size
        // Needs no proof, so the witness is asked even while the log is shorter.
        oldSize = 0
        fail("it has a checkpoint of \(size) events, which this log does not continue", now: now)
    }

    private mutating func fail(_ reason: String, now: Instant) {
        let seconds: UInt64 = min(1 << min(status.failures, 6), Self.longestPauseSeconds)
        notBefore = now.advanced(byNanoseconds: seconds * Self.secondNanoseconds)
        status.failures += 1
        status.error = reason
        corrections = 0
    }
}
