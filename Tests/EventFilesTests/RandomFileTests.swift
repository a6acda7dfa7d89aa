import Bytes
import ImportSuggestions
import JSON
import Sampling
import Testing

@testable import EventFiles

/// Files that nobody wrote, from seeds.
struct RandomFileTests {
    private static let names = ["unique_id", "script_name", "host_name", "file_name", "start_time"]

    @Test func `any table comes back as it was written`() throws {
        var random = RandomSource(seed: 1)
        for round in 0..<sampleSize(100) {
            let separator = [",", ";", "\t"][random.below(3)]
            let end = ["\n", "\r\n", "\r"][random.below(3)]
            var text = Self.names.joined(separator: separator) + end
            var expected: [String] = []
            for _ in 0..<random.below(6) {
                var cells: [String] = []
                var object: [UInt8] = []
                var writer = JSONObjectWriter(to: &object)
                for name in Self.names {
                    let letters =
                        ["a", "é", "漢", " ", "\"", ",", ";", "\t"]
                        + (end == "\r" ? [] : ["\n"])
                    let cell =
                        "x"
                        + (0..<random.below(6)).map { _ in
                            letters[random.below(letters.count)]
                        }.joined()
                    cells.append("\"\(cell.replacing("\"", with: "\"\""))\"")
                    writer.name(name, to: &object)
                    JSONWriter.append(cell, to: &object)
                }
                writer.close(to: &object)
                text += cells.joined(separator: separator) + end
                expected.append(String(decoding: object, as: UTF8.self))
            }
            let lines = try ReadFile(text).lines.map { String($0.drop { $0 != "{" }) }
            #expect(lines == expected, "round \(round): \(text)")
        }
    }

    private static let event =
        "{\"unique_id\":\"é1\",\n \"notes\":[{\"a\":[1,\"\\u00e9\"]}]},\r\n"
    private static let row = "é1,\"s, \"\"t\"\"\nu\",h,f,2026\r\n"

    @Test func `no run under a key is lost silently, whatever the damage and the pieces`() {
        var random = RandomSource(seed: 3)
        let run =
            #""é\"1": {"script_name":"s","host_name":"h","file_name":"f","start_time":"2026-11-24"},"#
        let head = Array(("{" + String(repeating: run, count: 3)).utf8)
        for round in 0..<sampleSize(200) {
            let rest = damaged(run, &random) + "}".utf8
            let found = [1, 5, 1_000].map { step -> [FileEvent]? in
                var file = EventFile(
                    EventFile.Options(parameters: parameters), advisor: .suggestingFlags)
                var events: [FileEvent] = []
                do {
                    file.append(head)
                    while let event = try file.next(judgesNow: true) { events.append(event) }
                    for place in stride(from: 0, to: rest.count, by: step) {
                        file.append(Array(rest[place..<min(place + step, rest.count)]))
                        while let event = try file.next() { events.append(event) }
                    }
                    file.end()
                    while let event = try file.next() { events.append(event) }
                } catch { return nil }
                return events
            }
            #expect(found[0] == found[2] && found[1] == found[2], "round \(round)")
            let hasFault = found[2]?.contains { $0.byteCount == 0 } ?? true
            #expect(hasFault || found[2]?.count == 7, "round \(round)")
        }
    }

    /// Some bytes of a good file are changed, gone or doubled.
    private func damaged(_ good: String, _ random: inout RandomSource) -> [UInt8] {
        var bytes = Array(String(repeating: good, count: 4).utf8)
        for _ in 0...random.below(3) {
            let place = random.below(bytes.count)
            switch random.below(3) {
            case 0: bytes[place] = Array("{}[]\",:\\\r\n é\0".utf8)[random.below(14)]
            case 1: bytes.remove(at: place)
            default: bytes.insert(bytes[random.below(bytes.count)], at: place)
            }
        }
        return bytes
    }

    @Test(arguments: ["", names.joined(separator: ",") + "\n"])
    func `damaged files are read alike in any pieces and from any place`(_ header: String) throws {
        var random = RandomSource(seed: 2)
        let good = header.isEmpty ? Self.event : Self.row
        // So much that the file is judged by what is whole.
        let head =
            header + String(repeating: good, count: EventFile.headBytes / good.utf8.count + 1)
        var judged = EventFile(EventFile.Options(parameters: parameters), advisor: .suggestingFlags)
        judged.append(Array(head.utf8))
        while try judged.next() != nil {}
        for round in 0..<sampleSize(100) {
            let bytes = damaged(good, &random)
            var found: [[FileEvent]] = []
            for step in [1, 5, 1_000] {
                var file = judged
                var events: [FileEvent] = []
                for place in stride(from: 0, to: bytes.count, by: step) {
                    while let event = try file.next() { events.append(event) }
                    file.append(Array(bytes[place..<min(place + step, bytes.count)]))
                }
                file.end()
                while let event = try file.next() { events.append(event) }
                found.append(events)
            }
            #expect(found[0] == found[2] && found[1] == found[2], "round \(round)")
            let place = random.below(found[2].count + 1)
            guard place < found[2].count, round.isMultiple(of: 10) else { continue }
            let rest = try ReadFile(Array(head.utf8) + bytes, from: found[2][place].next)
            #expect(rest.events == Array(found[2][(place + 1)...]), "round \(round), \(place)")
        }
    }
}
