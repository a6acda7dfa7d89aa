/// Marks the record of an UPGRADE entry that also ends the access which the new rules no longer give.
/// Some logs have reached `LogRules.v9` without it.
package enum WithdrawalMark {
    /// Behind the mark of `RecordFiling`.
    private static let offset: Int = RecordLayout.digestOffset + 25

    package static func isSet(on record: RecordView, in bytes: Span<UInt8>) -> Bool {
        bytes[record.range.lowerBound + offset] == 1
    }

    package static func set(in record: inout [UInt8]) { record[offset] = 1 }
}
