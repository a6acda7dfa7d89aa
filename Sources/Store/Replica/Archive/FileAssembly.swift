import PeerWire

/// A manifest or state table that arrives in parts, several of which may be in flight.
struct FileAssembly {
    /// Parts that are requested ahead. Further ones wait until the first has arrived.
    static let readAheadParts: UInt64 = 128

    enum Progress: Equatable {
        /// These ranges are to be requested now.
        case more([Range<UInt64>])
        case whole([UInt8])
        /// The peer has another file by now: everything is requested again.
        case replaced
        case wrong
    }

    let item: FetchItem
    private var gathered = GatheredFile()
    /// Replies that came before their turn, by offset.
    private var early: [UInt64: [UInt8]] = [:]
    /// Offsets after `offset` that were requested.
    private var requested: [UInt64] = []

    init(_ item: FetchItem) { self.item = item }

    /// Everything before it has arrived.
    var offset: UInt64 { gathered.offset }

    /// Takes the reply for the part at `start`. The sender chooses the length of parts; the
    /// next ones are taken to be as long as this one.
    mutating func take(_ reply: [UInt8], at start: UInt64) -> Progress {
        guard let part = try? FilePart(reply.span) else { return .wrong }
        early[start] = reply
        while let next = early.removeValue(forKey: offset) {
            switch gathered.take(next) {
            case .whole(let bytes): return .whole(bytes)
            case .wrong: return .wrong
            case .more: if offset == 0 { return .replaced }
            }
        }
        let arrived = offset
        early = early.filter { $0.key > arrived }
        requested.removeAll { $0 < arrived }
        let length = UInt64(max(part.bytes.count, 1))
        var starts: [UInt64] = requested.contains(offset) ? [] : [offset]
        if start < offset {
            var next = max(requested.max() ?? 0, offset) + length
            while next < min(part.byteCount, offset + Self.readAheadParts * length) {
                starts.append(next)
                next += length
            }
        }
        // The first part is the fetcher's own request.
        starts.removeAll { $0 == 0 }
        requested += starts
        return .more(starts.map { $0..<($0 + length) })
    }
}
