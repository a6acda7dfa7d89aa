import Bytes
import Crypto
import JSON
import Testing

@testable import Records

@Suite struct RowWriterTests {
    private func written(_ write: (inout RowWriter) -> Void) -> [UInt8] {
        var output: [UInt8] = []
        RowWriter.append(atMost: 200, to: &output, write)
        return output
    }

    @Test(arguments: [0x00, 0x0A, 0x1F, 0x20, 0x21, 0x22, 0x5C, 0x7F, 0xA2, 0xDC] as [UInt8])
    func `strings are escaped as JSONWriter does, wherever the byte is`(byte: UInt8) {
        for count in 1...25 {
            for offset in 0..<count {
                let text: [UInt8] = (0..<count).map { $0 == offset ? byte : 0x61 }
                var expected: [UInt8] = []
                JSONWriter.append(text.span, in: 0..<count, to: &expected)
                let found: [UInt8] = written { $0.append(string: text.span) }
                #expect(found == expected)
            }
        }
    }

    @Test(arguments: [0, 9, 10, 99, 100, 1_000_000, UInt64.max] as [UInt64])
    func `numbers have all their digits`(number: UInt64) {
        let found: [UInt8] = written { $0.append(number: number) }
        #expect(found == Array("\(number)".utf8))
    }

    @Test func `only line breaks in JSON become spaces`() {
        let json: [UInt8] = Array("\n[1,\t\r\n2222222222222,\n3]\r".utf8)
        let found: [UInt8] = written { (row: inout RowWriter) in
            row.append("x")
            row.append(json: json.span)
        }
        #expect(found == Array("x [1,\t  2222222222222, 3] ".utf8))
    }

    @Test(arguments: [nil, 200] as [Int?])
    func `a row in which every byte is escaped has room`(noteBytes: Int?) throws {
        let controls = String(repeating: "\u{1}", count: 255)
        var event = TestEvent()
        (event.uniqueID, event.scriptName, event.hostName) = (controls, controls, controls)
        (event.fileName, event.updatedIn) = (controls, controls)
        event.stopTime = "11/24/2026 03:11:26 PM"
        event.notes = "[" + String(repeating: "\n", count: 300) + "\"error\"]"
        let bytes: [UInt8] = try event.record()
        let record = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        var leaf = Leaf(hash: SHA256())
        var row: [UInt8] = []
        EventRow.append(
            record, in: bytes.span, sequence: Sequence(1 << 62),
            recordedAt: Timestamp(microseconds: 0), leaf: &leaf, noteBytes: noteBytes,
            includesOutcome: true, to: &row)
        var document = JSONDocument()
        let whole: [UInt8] = row
        try document.parse(whole.span)
        let name: Int? = document.member("script_name", of: document.root, in: whole.span)
        let text: String? = document.string(name ?? 0, from: whole.span)
        #expect(text == controls)
    }
}
