import Bytes
import ExportVerification
import Records
import Tar
import Transparency

/// Properties that must hold for any input to the verifier's parsers. Each function returns whether
/// it does.
struct ProofTrial {
    let log: SampleLog
    let honest: [SampleLog.Member]

    init() {
        log = SampleLog()
        honest = log.export()
    }

    /// The first byte chooses a member of an honest export, and the rest replaces it. No line or
    /// table may then be accepted that is not the honest one, unless the verdict has a doubt.
    func export(_ input: [UInt8]) -> Bool {
        guard let choice = input.first else { return true }
        var members: [SampleLog.Member] = honest
        let index: Int = Int(choice) % members.count
        members[index].bytes = Array(input.dropFirst())
        guard let verdict = try? log.verify(SampleLog.tar(members)), verdict.isAllProven else {
            return true
        }
        guard verdict.lines.first == "3 events, and none is missing from sequence 1 to 5" else {
            return false
        }
        switch members[index].name {
        case "manifest.json", "removals-00001.ndjson": return true
        // Anybody can add a signature, and the verdict counts it.
        case "proof.txt" where members[index].bytes != honest[index].bytes:
            return verdict.lines.contains { $0.hasSuffix("of other keys") }
                || Set(members[index].bytes.split(separator: 0x0A))
                    == Set(honest[index].bytes.split(separator: 0x0A))
        default: return members[index].bytes == honest[index].bytes
        }
    }

    /// With its checksums made right, an accepted tar has nothing but its headers, its members and zeros.
    static func tar(_ input: [UInt8]) -> Bool {
        var bytes: [UInt8] = input
        for offset in stride(from: 0, through: bytes.count - 512, by: 512)
        where bytes[(offset + 257)...].starts(with: "ustar".utf8) {
            SampleLog.fixChecksum(of: &bytes, at: offset)
        }
        guard var reader = try? TarReader(SampleLog.source(bytes)) else { return true }
        var expected: [UInt8] = []
        while let name = reader.nextName {
            guard let contents = try? reader.take(name) else { return true }
            let header: [UInt8] = Array(bytes.dropFirst(expected.count).prefix(512))
            let ownName: ArraySlice<UInt8> = header.prefix(100).prefix { $0 != 0 }
            guard [0, 0x30].contains(header[156]), header[345] == 0,
                String(decoding: ownName, as: UTF8.self) == name
            else { return false }
            expected += header + contents
            expected += TarWriter.padding(after: contents.count)
        }
        guard (try? reader.finish()) != nil else { return true }
        return bytes.starts(with: expected) && bytes[expected.count...].allSatisfy { $0 == 0 }
    }

    /// An accepted `.tlog-proof` says what the honest one says.
    func proof(_ input: [UInt8]) -> Bool {
        guard let lines = try? EventProof.verify(input, keys: log.keys) else { return true }
        return Array(lines.prefix(4)) == (try? EventProof.verify(log.eventProof(), keys: log.keys))
    }

    /// The input is read as a line, and also written as a canonical record into one. An accepted line
    /// without unsigned parts is the one that its record gives.
    static func line(_ input: [UInt8]) -> Bool {
        let written: [UInt8] = SampleLog.line(of: SampleLog.stored(input), sequence: 1)
        return [input, Array(written.dropLast())].allSatisfy { (text: [UInt8]) -> Bool in
            var reader = EvidenceReader()
            guard let line = try? reader.read(text.span), line.record != nil,
                !line.hasUnsignedTimes, !line.hasWriterName, line.sequence == Sequence(1),
                line.recordedAt == SampleLog.time(1)
            else { return true }
            return SampleLog.line(of: line.bytes, sequence: 1) == text + [0x0A]
        }
    }

    /// The first line is the details of a signed record with sequence 64, and the others follow it in
    /// `removals-*.ndjson`. Whatever it says, it excuses no later event and no other label.
    static func removal(_ input: [UInt8]) -> Bool {
        let details: ArraySlice<UInt8> = input.prefix { $0 != 0x0A }
        return [RemovalRecord.action, RemovalRecord.erasureAction].allSatisfy { action in
            let record: [UInt8] = SampleLog.administration(
                action, String(decoding: details, as: UTF8.self))
            let line: [UInt8] = SampleLog.line(of: record, sequence: 64)
            let text: [UInt8] = Array(line.dropLast())
            var (reader, hash): (EvidenceReader, TreeHash) = (EvidenceReader(), TreeHash())
            guard let leaf = try? reader.read(text.span).leafHash else { return true }
            var removals = ProvenRemovals(
                run: 0..<128, root: TreeRoot(size: 65, hash: hash.parent(.zero, leaf)))
            let rest: [UInt8] = Array(input.dropFirst(details.count + 1))
            try? removals.add(line + SampleLog.inclusionLine([.zero]) + rest, named: "removals")
            return (UInt64(0)..<128).allSatisfy { (sequence: UInt64) -> Bool in
                let isCompacted: Bool = removals.confirm(.compacted, of: sequence)
                return (sequence < 64 || !isCompacted && !removals.confirm(.erased, of: sequence))
                    && (action == RemovalRecord.action || !isCompacted)
            }
        }
    }

    /// Honest inputs of each function, by the name of its fuzz target.
    var seeds: [String: [[UInt8]]] {
        let lines: [[UInt8]] = (0..<8).map { Array(log.line($0).dropLast()) }
        var reader = EvidenceReader()
        let records: [[UInt8]] = lines.compactMap { line in
            (try? reader.read(line.span)).map { Array($0.bytes[72...]) }
        }
        let details = { (index: Int) in Array(records[index].drop { $0 != UInt8(ascii: "{") }) }
        let bitmaps: ArraySlice<UInt8> = honest[2].bytes.split(separator: 0x0A)[4]
        return [
            "export": honest.indices.map { [UInt8($0)] + honest[$0].bytes },
            "tar": [SampleLog.tar([honest[1], honest[6]])],
            "proof": [log.eventProof()],
            "line": [lines[1], lines[4], lines[5], records[1], records[4], records[5]]
                + [Array(log.line(2, as: .compacted).dropLast())],
            "removal": [details(5), details(7) + [0x0A] + Array(bitmaps) + [0x0A]],
        ]
    }

    func holds(_ target: String, for input: [UInt8]) -> Bool {
        switch target {
        case "export": export(input)
        case "tar": Self.tar(input)
        case "proof": proof(input)
        case "line": Self.line(input)
        case "removal": Self.removal(input)
        default: false
        }
    }
}
