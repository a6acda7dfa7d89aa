import Foundation
import Sampling
import Testing

@testable import DaybookClient

struct JSONValueTests {
    /// A random value as Foundation's decoder sees it.
    private indirect enum Tree: Codable, Equatable {
        case text(String)
        case number(Int)
        case list([Tree])
        case table([String: Tree])

        init(_ random: inout SeededGenerator, depth: Int = 0) {
            switch random.below(depth < 3 ? 4 : 2) {
            case 0: self = .text(random.text())
            case 1: self = .number(Int(truncatingIfNeeded: random.next()))
            case 2: self = .list((0..<random.below(4)).map { _ in Tree(&random, depth: depth + 1) })
            default:
                let members = (0..<random.below(4)).map { _ in
                    (random.text(), Tree(&random, depth: depth + 1))
                }
                self = .table(Dictionary(members) { $1 })
            }
        }

        /// The form that the compiler's `Codable` gives it, written by the library.
        var json: JSONValue {
            switch self {
            case .text(let text): ["text": ["_0": text]]
            case .number(let number): ["number": ["_0": number]]
            case .list(let list): ["list": ["_0": list.map(\.json)]]
            case .table(let table): ["table": ["_0": table.mapValues(\.json)]]
            }
        }
    }

    @Test func `random values agree with Foundation in both directions`() throws {
        for seed in 0..<sampleSize(2_000) {
            var random = SeededGenerator(seed: seed)
            let tree = Tree(&random)
            #expect(try tree.json.decode(Tree.self) == tree, "seed \(seed)")
            let encoder = JSONEncoder()
            encoder.outputFormatting = .prettyPrinted
            let text = String(decoding: try encoder.encode(tree), as: UTF8.self)
            let parsed = try JSONValue(parsing: " \(text)\n")
            #expect(parsed == tree.json, "seed \(seed)")
            guard case .table(let table) = tree else { continue }
            for (name, value) in table {
                #expect(parsed["table"]?["_0"]?[name] == value.json, "seed \(seed)")
            }
        }
    }

    @Test func `damaged text is refused, or is JSON for Foundation too`() {
        for seed in 0..<sampleSize(10_000) {
            var random = SeededGenerator(seed: seed)
            var bytes = Array(#"{"a":[1,-0.5e+3,true,null,"x\n\"y"],"b":{"c":false}}"#.utf8)
            for _ in 0...random.below(2) {
                let index = random.below(bytes.count)
                let replacement = (0..<random.below(3)).map { _ in
                    random.pick(Array(#"{}[]",:\0-.e "#.utf8))
                }
                bytes.replaceSubrange(index...index, with: replacement)
            }
            guard let value = JSONValue(bytes: bytes) else { continue }
            #expect(throws: Never.self, "seed \(seed)") {
                try JSONSerialization.jsonObject(
                    with: Data(value.bytes), options: .fragmentsAllowed)
            }
        }
    }

    @Test func `invalid text is refused`() {
        let texts = [
            "", " ", "01", "1.", ".5", "+1", "1e", "-", "NaN", "tru", "1 2", "[1,]", "[", "{\"a\"}",
            "{\"a\":1,}", "{1:2}", "\"a", "\"\\x\"", "\"\\u12\"", "\"\n\"", "1\0",
            String(repeating: "[", count: 100_000),
        ]
        for text in texts { #expect(throws: DaybookError.self) { try JSONValue(parsing: text) } }
    }

    @Test func `numbers keep their digits`() throws {
        let numbers = [
            "1.10", String(repeating: "9", count: 60), "1e999", "-0", "9007199254740993",
        ]
        let note = try JSONValue(parsing: "[\n\(numbers.joined(separator: ",\r\n"))]")
        let line = Event(script: "s", file: "f", notes: [note]).line
        #expect(!line.contains(0x0A) && !line.contains(0x0D))
        let posted = try #require(JSONValue(bytes: line)?["notes"]?.array?.first?.array)
        #expect(posted.map(\.description) == numbers)
        #expect(posted.map(\.int) == [nil, nil, nil, 0, 9_007_199_254_740_993])
        #expect(try posted[0].decode(Decimal.self) == Decimal(string: "1.1"))
        #expect(Decimal(string: "1.1")?.jsonValue == "1.1")
    }

    @Test func `a literal takes variables, and keeps its order`() {
        let (rows, missing) = (3, String?.none)
        let note: JSONValue = [
            "rows": rows, "a": [0.1, .infinity], "none": missing,
            "at": Date(timeIntervalSince1970: -0.25),
        ]
        #expect(
            note.description
                == #"{"rows":3,"a":[0.1,"inf"],"none":null,"at":"1969-12-31T23:59:59.750000Z"}"#)
    }

    @Test func `times keep their microseconds`() throws {
        for seed in 0..<sampleSize(2_000) {
            var random = SeededGenerator(seed: seed)
            let fraction = String(random.below(1_000_000)).zeroPadded(to: 6)
            let text = "20\(10 + random.below(60))-02-28T23:59:59.\(fraction)Z"
            #expect(try text.jsonValue.decode(Date.self).timestamp == text)
        }
    }
}
