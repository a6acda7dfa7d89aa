import Bytes
import Columns
import PeerWire
import Records

/// Feeds an `Aggregate` from the rows of blocks.
struct BlockAggregation: BlockConsumer {
    /// An attribute that runs are grouped by, in one block.
    private struct Attribute {
        let codes: IntegerColumn
        let dictionary: ValueDictionary
        /// The group of each dictionary code; -1 until the value gets its first run.
        var groups: [Int]
    }

    private static let batchLimit: Int = 512
    /// One run can add this much to a sum, when its list of durations becomes pages.
    private static let growthBytes: Int = 32 * 1_024
    /// A batch is as long as keeps the aggregate within this distance of its limit, and so in a frame.
    private static let slackBytes: Int = 4 * 1_024 * 1_024
    /// Work for adding a run to one sum.
    private static let runWork: Int = 10

    private var aggregate: Aggregate
    private let store: ColumnStore
    private let columns: [Column]
    /// The sums that a run is added to.
    private let sumCount: Int

    init(_ grouping: Grouping, _ store: ColumnStore) {
        aggregate = Aggregate(grouping)
        self.store = store
        columns = grouping.attributes.compactMap { Column($0) }
        let buckets: Int = grouping.buckets == nil ? 0 : 1
        sumCount = max(columns.count * (grouping.hasCells ? 2 : 1) + buckets, 1)
    }

    var hasRoom: Bool { aggregate.heldBytes < store.settings.aggregateBytes }

    func append(to bytes: inout [UInt8]) { aggregate.append(to: &bytes) }

    mutating func add(_ rows: Span<Int32>, of block: ColumnBlock) throws(ByteDefect) -> Int {
        let size: Int = min(Self.batchLimit, rows.count)
        var reader = try RunBatch(block, size: size)
        var attributes: [Attribute] = []
        for column in columns {
            let dictionary: ValueDictionary = try block.dictionary(column)
            attributes.append(
                Attribute(
                    codes: try block.numbers(column), dictionary: dictionary,
                    groups: [Int](repeating: -1, count: dictionary.count)))
            store.add(work: 50 * min(dictionary.count, rows.count))
        }
        var groups = [Int](repeating: 0, count: size * columns.count)
        var added: Int = 0
        while added < rows.count, added == 0 || hasRoom {
            let room: Int = store.settings.aggregateBytes + Self.slackBytes - aggregate.heldBytes
            let count: Int = min(
                max(room / (sumCount * Self.growthBytes), 1), Self.batchLimit, rows.count - added)
            let batch: Span<Int32> = rows.extracting(added..<added + count)
            reader.read(batch)
            let runs: [CountedRun] = reader.runs
            for index in attributes.indices {
                resolve(batch, of: &attributes[index], at: index, &groups)
            }
            aggregate.add(
                runs.span.extracting(0..<count),
                groups: groups.span.extracting(0..<count * columns.count))
            added += count
        }
        store.add(work: added * sumCount * Self.runWork)
        return added
    }

    /// Writes the group of each row, for the attribute at `index`.
    private mutating func resolve(
        _ rows: Span<Int32>, of attribute: inout Attribute, at index: Int, _ groups: inout [Int]
    ) {
        let width: Int = columns.count
        let lastCode = UInt64(attribute.groups.count - 1)
        var output: MutableSpan<Int> = groups.mutableSpan
        let codes: IntegerColumn = attribute.codes
        for run in 0..<rows.count {
            let code = Int(truncatingIfNeeded: min(codes[Int(rows[run])], lastCode))
            if attribute.groups[code] < 0 {
                let bytes: [UInt8] = attribute.dictionary.bytes
                attribute.groups[code] = aggregate.group(
                    of: bytes.span.extracting(attribute.dictionary.range(of: code)),
                    attribute: index)
            }
            output[run &* width &+ index] = attribute.groups[code]
        }
    }
}
