/// A word packed into an integer, so that it is compared without allocation: 5 bits for each Latin
/// letter, or 16 for each Chinese, Japanese or Korean character.
struct WordKey: Equatable, Sendable {
    /// Stands for every letter that no listed word has.
    static var otherLetter: UInt8 { 27 }

    /// 0 for no word. It stops growing once it is longer than any listed word.
    private(set) var bits: UInt128 = 0

    init() {}

    /// A word of the vocabulary.
    init(_ word: Substring) {
        for scalar in word.unicodeScalars {
            if let letter = Self.letter(ascii: scalar.value) {
                append(letter: letter)
            } else {
                append(cjk: scalar.value)
            }
        }
    }

    /// 1 to 26 for a to z in either case.
    @inline(__always)
    static func letter(ascii character: UInt32) -> UInt8? {
        let index: UInt32 = (character | 0x20) &- 0x61
        return index < 26 ? UInt8(truncatingIfNeeded: index &+ 1) : nil
    }

    @inline(__always)
    mutating func append(letter: UInt8) {
        if bits >> 96 == 0 { bits = bits << 5 | UInt128(letter) }
    }

    /// Such a key ends with five zeros, as that of no Latin word does.
    mutating func append(cjk character: UInt32) {
        if bits >> 106 == 0 { bits = (bits << 11 | UInt128(character & 0xFFFF)) << 5 }
    }
}

/// A hash table of a few hundred words. `Dictionary` takes longer to hash one key than a note may take.
struct WordTable<Value: Sendable>: Sendable {
    private static var slotBits: Int { 9 }

    private var slots: [(key: WordKey, value: Value?)] = Array(
        repeating: (WordKey(), nil), count: 1 << Self.slotBits)
    private var count: Int = 0

    subscript(key: WordKey) -> Value? {
        get { slots[slot(of: key)].value }
        set {
            let slot: Int = slot(of: key)
            if slots[slot].value == nil { count += 1 }
            precondition(count < slots.count / 2, "\(count) words in \(slots.count) slots")
            slots[slot] = (key, newValue)
        }
    }

    /// The slot that has the key, or the free one that would get it.
    private func slot(of key: WordKey) -> Int {
        let folded = UInt64(truncatingIfNeeded: key.bits ^ key.bits >> 64)
        var slot = Int((folded &* 0x9E37_79B9_7F4A_7C15) >> (64 - Self.slotBits))
        while slots[slot].value != nil, slots[slot].key != key {
            slot = (slot + 1) & (slots.count - 1)
        }
        return slot
    }
}
