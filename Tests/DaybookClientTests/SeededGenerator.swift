/// SplitMix64, so that a failure comes back with its seed.
struct SeededGenerator: RandomNumberGenerator {
    var state: UInt64

    init(seed: Int) { state = UInt64(seed) }

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }

    mutating func below(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &self) }

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[below(elements.count)]
    }

    /// Text with characters that JSON must escape, and some that take several bytes.
    mutating func text() -> String {
        let parts = [
            "a", "b", "\"", "\\", "/", "\n", "\r", "\t", "\0", "\u{1F}", "ü", "😀", " ", "}",
        ]
        return (0..<below(6)).map { _ in pick(parts) }.joined()
    }
}
