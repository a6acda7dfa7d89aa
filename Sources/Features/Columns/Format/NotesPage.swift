import Bytes
private import CSearch
import Records

/// The folded notes of some consecutive rows, compressed together.
///
/// The section has the length of each row's text (2 each, 0 without notes), and then the texts. Each
/// ends with `terminator`, so that no match spans two rows.
struct NotesPage: Equatable, Sendable {
    /// A page ends before the row that would exceed the first limit, and after the one that reaches
    /// the second.
    static let rowLimit: Int = 1_024
    static let textBytes: Int = 64 * 1_024
    static let terminator: UInt8 = 0xFF
    /// Occurrences in one row that end inside a letter. After so many the record decides, because
    /// trying all of them could take quadratic time.
    private static let retryLimit: Int = 8

    let rows: Range<Int>
    /// Its `GramFilter` in the block's section of filters.
    let filter: Range<Int>

    /// Adds the rows whose notes have `text` to `matches`.
    func search(_ section: Span<UInt8>, for text: [UInt8], into matches: inout RowMatches) {
        var offset: Int = 2 * rows.count
        var (row, rowEnd, retries): (Int, Int, Int) = (-1, offset, 0)
        while offset < section.count,
            let distance = Self.find(text, in: section.extracting(offset..<section.count))
        {
            let start: Int = offset + distance
            while rowEnd <= start {
                guard row + 1 < rows.count else { return }
                (row, retries) = (row + 1, 0)
                rowEnd += Int(section.littleEndian(UInt16.self, at: 2 * row))
            }
            if !FoldedText.continuesLetter(section, at: start + text.count) {
                matches.certain.insert(rows.lowerBound + row)
            } else if retries < Self.retryLimit {
                (offset, retries) = (start + 1, retries + 1)
                continue
            }
            matches.possible.insert(rows.lowerBound + row)
            offset = rowEnd
        }
    }

    private static func find(_ text: [UInt8], in bytes: Span<UInt8>) -> Int? {
        let offset: Int = unsafe bytes.withUnsafeBytes { buffer in
            unsafe daybook_find(buffer.baseAddress, buffer.count, text, text.count)
        }
        return offset < 0 ? nil : offset
    }
}

/// The rows for which a condition holds. For those that are only possible, the record decides.
package struct RowMatches: Equatable {
    package var certain: RowSet
    /// Includes `certain`.
    package var possible: RowSet

    init(certain: RowSet, possible: RowSet) { (self.certain, self.possible) = (certain, possible) }

    init(exactly rows: RowSet) { self.init(certain: rows, possible: rows) }
}
