/// Tells with a few instructions for each byte whether a text has one of some ASCII stems, in either
/// case, or a byte outside ASCII. This is the Shift-And algorithm: each letter of each stem has a bit,
/// which is set while the text ends with the stem up to that letter.
struct StemFilter: Sendable {
    struct Search {
        private var state: UInt64 = 0
        /// Every bit that was ever set.
        fileprivate var seen: UInt64 = 0

        init() {}

        @inline(__always)
        mutating func advance(mask: UInt64, starts: UInt64) {
            state = (state << 1 | starts) & mask
            seen |= state
        }
    }

    /// For each byte, the bits of the letters that it equals. Bit 0 is that of bytes outside ASCII.
    private(set) var masks: [UInt64] = (0..<256).map { $0 < 0x80 ? 0 : 1 }
    /// The bits of the first and of the last letters.
    private(set) var starts: UInt64 = 1
    private var ends: UInt64 = 1

    /// `stems`: in lower case, with at most 63 letters in all.
    init(_ stems: [Substring]) {
        var bit: UInt64 = 1
        for stem in stems {
            starts |= bit << 1
            for letter in stem.utf8 {
                bit <<= 1
                precondition(bit != 0, "no bit for the stem \(stem)")
                masks[Int(letter)] |= bit
                masks[Int(letter & ~0x20)] |= bit
            }
            ends |= bit
        }
    }

    func isFound(by search: Search) -> Bool { search.seen & ends != 0 }
}
