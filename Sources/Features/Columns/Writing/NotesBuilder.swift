import Bytes
import Records

/// Collects the folded notes of a block in pages.
struct NotesBuilder {
    private(set) var pages: [NotesPage] = []
    /// The section of each page.
    private(set) var sections: [[UInt8]] = []
    private(set) var filters: [UInt8] = []
    private(set) var byteCount: Int = 0
    /// The first row of the open page.
    private var firstRow: Int = 0
    private var lengths: [UInt8] = []
    private var text: [UInt8] = []

    /// Rows must rise. False if the notes are too long to be stored.
    mutating func append(_ notes: Span<UInt8>, row: Int) -> Bool {
        if row - firstRow >= NotesPage.rowLimit || text.count >= NotesPage.textBytes { endPage() }
        let start: Int = text.count
        FoldedText.append(notes, hasEscapes: true, to: &text)
        text.append(NotesPage.terminator)
        guard let length = UInt16(exactly: text.count - start) else {
            text.removeLast(text.count - start)
            return false
        }
        if lengths.isEmpty { firstRow = row }
        lengths.append(contentsOf: repeatElement(0, count: 2 * (row - firstRow) - lengths.count))
        lengths.append(littleEndian: length)
        byteCount += Int(length)
        return true
    }

    mutating func endPage() {
        guard !lengths.isEmpty else { return }
        let start: Int = filters.count
        filters += GramFilter.make(of: text.span)
        pages.append(
            NotesPage(rows: firstRow..<firstRow + lengths.count / 2, filter: start..<filters.count))
        sections.append(lengths + text)
        lengths.removeAll(keepingCapacity: true)
        text.removeAll(keepingCapacity: true)
    }
}
