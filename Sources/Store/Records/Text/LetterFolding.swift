/// `FoldingTables` as they are looked up.
struct LetterFolding: Sendable {
    static let table = LetterFolding()

    /// One scalar of a folded character, with its combining class in the highest byte.
    typealias Part = UInt32

    private static let pageBits = 7
    /// The page number for each block of 128 characters; 0 if all fold to themselves.
    private var pages: [UInt16]
    /// The offset of each character's parts, by page. The lowest two bits say how many more
    /// than one; 0: the character stands for itself.
    private var places = [UInt16](repeating: 0, count: 1 << pageBits)
    private var parts: [Part] = [0]

    private init() {
        pages = [UInt16](repeating: 0, count: 0x110000 >> Self.pageBits)
        Self.read(FoldingTables.classes) { numbers, _ in
            for scalar in numbers[0]..<(numbers[0] + numbers[1]) {
                // An iota below is one behind all other accents, and in their order alone.
                set([(scalar == 0x345 ? 0x3B9 : scalar) | numbers[2] << 24], of: scalar)
            }
        }
        var scalar: UInt32 = 0
        Self.read(FoldingTables.letters) { numbers, hasKey in
            scalar = hasKey ? numbers.removeFirst() : scalar + 1
            for place in numbers.indices where self.place(of: numbers[place]) != 0 {
                numbers[place] = parts[self.place(of: numbers[place]) >> 2]
            }
            set(numbers, of: scalar)
        }
    }

    private mutating func set(_ new: [Part], of scalar: UInt32) {
        let page = Int(scalar >> Self.pageBits)
        if pages[page] == 0 {
            pages[page] = UInt16(places.count >> Self.pageBits)
            places += [UInt16](repeating: 0, count: 1 << Self.pageBits)
        }
        places[Int(pages[page]) << Self.pageBits | Int(scalar) & 127] =
            UInt16(parts.count << 2 | (new.count - 1))
        parts += new
    }

    /// Hands over the numbers of each word, and whether a colon is among them.
    private static func read(_ text: String, _ take: (inout [UInt32], Bool) -> Void) {
        var numbers: [UInt32] = [0]
        var hasKey = false
        for byte in text.utf8 {
            switch byte {
            case 0x30...0x39:
                numbers[numbers.count - 1] = numbers[numbers.count - 1] << 4 | UInt32(byte - 0x30)
            case 0x61...0x66:
                numbers[numbers.count - 1] = numbers[numbers.count - 1] << 4 | UInt32(byte - 0x57)
            case 0x20, 0x0A:
                take(&numbers, hasKey)
                (numbers, hasKey) = ([0], false)
            default:
                numbers.append(0)
                hasKey = hasKey || byte == UInt8(ascii: ":")
            }
        }
        take(&numbers, hasKey)
    }

    // MARK: Looking up

    @inline(__always)
    private func place(of scalar: UInt32) -> Int {
        let page = Int(scalar >> Self.pageBits)
        guard page < pages.count else { return 0 }
        return Int(places[Int(pages[page]) << Self.pageBits | Int(scalar) & 127])
    }

    /// Hands over the parts of a character.
    @inline(__always)
    func visit(_ scalar: UInt32, _ take: (Part) -> Void) {
        let place = place(of: scalar)
        if place != 0 {
            for part in (place >> 2)...(place >> 2 + place & 3) { take(parts[part]) }
        } else if scalar &- Hangul.first < Hangul.count {
            Hangul.visit(scalar &- Hangul.first, take)
        } else {
            take(scalar)
        }
    }

    /// Whether a character belongs to the one in front of it, so that nothing ends between them:
    /// accents of letters, and what completes a Hangul syllable. Vowel signs and points that scripts
    /// write behind their letters do not.
    func belongsToLast(_ scalar: UInt32) -> Bool {
        guard scalar >= 0x300 else { return false }
        if Hangul.followers.contains(scalar) { return true }
        let place = place(of: scalar)
        guard place != 0 else { return false }
        let number = parts[place >> 2] >> 24
        // Across the letter; nukta; voicing of kana; below, above and beside it.
        return number == 1 || number == 7 || number == 8 || number >= 200
    }
}

/// Syllables are made of their parts by arithmetic (Unicode, section 3.12).
private enum Hangul {
    static let first: UInt32 = 0xAC00
    static let count: UInt32 = 11_172
    /// Vowels and last consonants.
    static let followers: ClosedRange<UInt32> = 0x1161...0x11C2

    @inline(__always)
    static func visit(_ number: UInt32, _ take: (LetterFolding.Part) -> Void) {
        take(0x1100 + number / 588)
        take(0x1161 + number % 588 / 28)
        if number % 28 != 0 { take(0x11A7 + number % 28) }
    }
}
