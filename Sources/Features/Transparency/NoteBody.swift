/// The text of a checkpoint without its signatures: what a cosignature is about.
package struct NoteBody: Equatable, Sendable {
    package let text: String
    package let size: UInt64

    /// Parses the signed checkpoint with which a proof ends, or that stands alone; nil if there is
    /// none.
    package init?(endOf bytes: [UInt8]) {
        let lines: [ArraySlice<UInt8>] = bytes.split(
            separator: 0x0A, omittingEmptySubsequences: false)
        guard let gap = lines.dropLast().lastIndex(where: \.isEmpty), gap >= 3,
            let size = UInt64(String(decoding: lines[gap - 2], as: UTF8.self))
        else { return nil }
        let body: [UInt8] = Array(lines[(gap - 3)..<gap].joined(separator: [0x0A]))
        text = String(decoding: body, as: UTF8.self)
        self.size = size
    }
}
