private import CSearch

extension Span<UInt8> {
    /// Copies the bytes to `place`, which must have room for them. Returns false if they include a
    /// control character, a quote or `other`.
    package func copyPlain(to place: UnsafeMutableRawPointer, without other: UInt8) -> Bool {
        unsafe withUnsafeBytes { unsafe daybook_copy_plain(place, $0.baseAddress, $0.count, other) }
    }
}
