import Bytes
import Crypto
import JSON

/// One revision to post.
package struct RunPost: Sendable {
    package let event: RunEvent
    package let id: String
    /// The revision that it may replace without a merge; 0 if none is known.
    package let expectedRevision: Int
    fileprivate let content: [UInt8]
    /// The digest of the event before any merge; empty for final runs, which are not remembered.
    fileprivate let digest: String
    /// Whether it has more than the collector's own lines say.
    fileprivate var isEnriched: Bool = false

    /// The line of a bulk post, without its line feed.
    package var line: [UInt8] {
        var line: [UInt8] = []
        line.reserveCapacity(content.count + 48)
        line.append(contentsOf: content[..<(content.count - 1)])
        JSONWriter.appendRaw(",\"expected_revision\":", to: &line)
        JSONWriter.append(Int64(expectedRevision), to: &line)
        line.append(UInt8(ascii: "}"))
        return line
    }

    /// The event to post after a conflict with the recorded `row`, and whether that differs from
    /// the row. nil if somebody else has revised the event, which then stays as it is.
    package func merged(
        with row: [UInt8], revision: Int, _ options: CollectOptions
    ) -> (post: RunPost, isNew: Bool)? {
        guard let stored = RunEvent(stored: row) else { return nil }
        let merged: [UInt8] = event.merged(with: stored, options).json(options, id: id)
        let post = RunPost(
            event: event, id: id, expectedRevision: revision, content: merged, digest: digest,
            isEnriched: merged != event.json(options, id: id))
        return (post, merged != stored.json(options, id: id))
    }
}

/// The cluster's receipts for the runs that the next read emits again.
///
/// Each read fills a new table from the previous one, so runs that have become final drop out.
package struct SentRuns {
    fileprivate struct Receipt {
        var id: String = ""
        var digest: String = ""
        /// 0 if the recorded revision may have more than the collector knows.
        var revision: Int = 0
    }

    private var receipts: [String: Receipt] = [:]

    package init() {}

    /// The post for `event`; nil if `previous` has a receipt for the same content, which is kept.
    package mutating func post(
        for event: RunEvent, after previous: SentRuns, _ options: CollectOptions
    ) -> RunPost? {
        let id: String = event.uniqueID
        let content: [UInt8] = event.json(options, id: id)
        let receipt: Receipt? = previous.receipts[id]
        let digest: String =
            event.isFinal && receipt == nil ? "" : Hex.encode(Array(SHA256().hash(content)[..<8]))
        if let receipt, receipt.digest == digest {
            if !event.isFinal { receipts[id] = receipt }
            return nil
        }
        let revision: Int = receipt?.revision ?? 0
        return RunPost(
            event: event, id: id, expectedRevision: revision, content: content, digest: digest)
    }

    /// Notes that `post` needs no further attempt. `revision` has its content; 0 if none is known to.
    package mutating func settle(_ post: RunPost, revision: Int) {
        guard !post.event.isFinal else { return }
        let isUsable: Bool = !post.isEnriched && (0...StateCoder.largestNumber).contains(revision)
        receipts[post.id] = Receipt(
            id: post.id, digest: post.digest, revision: isUsable ? revision : 0)
    }
}

extension SentRuns.Receipt: StateValue {
    static var blank: Self { Self() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&id)
        coder.code(&digest)
        coder.code(count: &revision)
    }
}

extension SentRuns: StateValue {
    static var blank: SentRuns { SentRuns() }

    mutating func code(with coder: inout StateCoder) {
        var all: [Receipt] = receipts.values.sorted { $0.id < $1.id }
        coder.code(&all)
        guard coder.isDecoding else { return }
        for receipt in all { receipts[receipt.id] = receipt }
    }
}
