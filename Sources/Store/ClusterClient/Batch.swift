import Bytes
import Crypto
import PeerWire
import Records

extension ClusterClient {
    /// Events that go to the leader in one frame, and who waits for their receipts.
    struct Batch {
        let id: UInt64
        var payload: [UInt8]
        var waiters: [(exchange: ExchangeID, item: Int)] = []
        let deadline: Instant
        /// Until then it stays open for further events.
        var sendsAt: Instant
        /// It is worth sending, and stays open only while earlier batches are unanswered.
        var isReady: Bool = false
        /// Where it was sent and is not yet answered.
        var node: NodeID?
        /// It was sent to a node that did not say that it will not append it.
        var mayBeAppended = false

        /// What the batch counts for in the bound of waiting bytes.
        var eventBytes: Int {
            payload.count - Submit.headByteCount - Submit.itemHeaderByteCount * waiters.count
        }

        /// Adds the event whose stored record is at `range` of `drafts`, with a salt of its own.
        mutating func add(
            _ drafts: [UInt8], _ range: Range<Int>, expected: Revision?, _ salts: KeyStream,
            exchange: ExchangeID, item: Int
        ) {
            Submit.appendItem(expected: expected, to: &payload)
            let record = payload.count
            payload.append(drafts.span.extracting(range))
            RecordEncoder.addSalt(salts, at: record, in: &payload)
            waiters.append((exchange, item))
        }

        /// The salt of each event. A leader that names one of them as what was there before took the
        /// event from this batch, when it was sent for the first time.
        func salts() throws(ByteDefect) -> [Identifier] {
            let items = Submit.items(0..<payload.count)
            var salts: [Identifier] = []
            salts.reserveCapacity(waiters.count)
            var offset = items.lowerBound
            while offset < items.upperBound {
                let (item, next) = try Submit.item(at: offset, end: items.upperBound, payload.span)
                salts.append(Identifier(payload.span, at: item.record.salt.lowerBound))
                offset = next
            }
            return salts
        }
    }
}
