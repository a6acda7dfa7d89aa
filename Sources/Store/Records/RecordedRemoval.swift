/// One range of a removal record, and the entry that holds the record.
package struct RecordedRemoval: Equatable, Sendable {
    package let index: LogIndex
    package let range: RemovalRange

    package static func all(in entry: Entry) throws(EntryDefect) -> [RecordedRemoval] {
        try entry.removalRecords().flatMap(\.ranges).map {
            RecordedRemoval(index: entry.header.index, range: $0)
        }
    }
}
