/// The beginning of `"run-7": {…}`, in a file that has each run under a key of its own.
struct KeyedRun {
    /// The member that a run gets for its key.
    static let member: String = "run_key"
    /// How far the brace may be from the key's first quote.
    static let limit: Int = 4_096

    /// The byte range of the key, including its quotes.
    let key: Range<Int>
    /// The offset of the run's opening brace.
    let start: Int

    /// nil unless a key, a colon and a brace stand at `offset`.
    init?(_ bytes: [UInt8], at offset: Int) {
        let head: ArraySlice<UInt8> = bytes[offset...].prefix(Self.limit)
        guard head.first == UInt8(ascii: "\"") else { return nil }
        var end: Int = offset + 1
        while end < head.endIndex, head[end] != UInt8(ascii: "\""), head[end] >= 0x20 {
            end += head[end] == UInt8(ascii: "\\") ? 2 : 1
        }
        let signs = head.indices.lazy.filter { $0 >= end && head[$0] > 0x20 }.prefix(3)
        guard signs.first == end, signs.map({ head[$0] }).elementsEqual("\":{".utf8),
            let brace: Int = signs.max()
        else { return nil }
        (key, start) = (offset..<end + 1, brace)
    }

    /// The run's object, with the key as its last member.
    func adding(to object: [UInt8], from bytes: [UInt8]) -> [UInt8] {
        let isEmpty: Bool = object.dropFirst().dropLast().allSatisfy { $0 <= 0x20 }
        return object.dropLast() + "\(isEmpty ? "" : ",")\"\(Self.member)\":".utf8 + bytes[key]
            + "}".utf8
    }
}
