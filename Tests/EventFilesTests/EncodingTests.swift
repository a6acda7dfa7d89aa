import Bytes
import Compression
import Sampling
import Testing

@testable import EventFiles

struct EncodingTests {
    private let text = "{\"a\":\"Prüfen 漢 👩\"}\n"
    private var line: String { "1 \(text.dropLast())" }

    @Test func `marks name the encoding`() throws {
        let utf32 = text.unicodeScalars.flatMap { scalar -> [UInt8] in
            (0..<4).map { UInt8(scalar.value >> (8 * UInt32($0)) & 0xFF) }
        }
        let files: [[UInt8]] = [
            [0xEF, 0xBB, 0xBF] + Array(text.utf8), [0xFF, 0xFE] + text.utf16(),
            [0xFE, 0xFF] + text.utf16(isBigEndian: true), [0xFF, 0xFE, 0, 0] + utf32,
        ]
        for bytes in files {
            for step in [1, 3, 1_000] { #expect(try ReadFile(bytes, step: step).lines == [line]) }
        }
    }

    @Test(arguments: ["utf-16le", "utf-16be"])
    func `UTF-16 without a mark is refused, and read when it is stated`(_ name: String) throws {
        let bytes = text.utf16(isBigEndian: name == "utf-16be")
        for other in [nil, "windows-1252"] {
            #expect(refusal(bytes) { $0.encoding = other }?.contains("--encoding utf-16le") == true)
        }
        #expect(try ReadFile(bytes) { $0.encoding = name }.lines == [line])
    }

    @Test func `half a pair is no character`() throws {
        var bytes = [0xFF, 0xFE] + "{\"a\":\"x\"}\n{}\n".utf16()
        bytes[15] = 0xD8
        #expect(refusal(bytes) == "is not UTF-16LE in line 1: correct that line")
    }

    @Test(
        arguments: [
            ("windows-1252", [0x50, 0x72, 0xFC, 0x66, 0x65, 0x6E]),
            ("macintosh", [0x50, 0x72, 0x9F, 0x66, 0x65, 0x6E]),
            ("cp850", [0x50, 0x72, 0x81, 0x66, 0x65, 0x6E]),
        ] as [(String, [UInt8])])
    func `an older encoding is refused, and read when it is stated`(
        _ name: String, _ word: [UInt8]
    ) throws {
        let bytes = Array("{\"a\":\"".utf8) + word + Array("\"}\n".utf8)
        #expect(
            refusal(bytes)?.hasPrefix("is not UTF-8 in line 1: name the file's encoding") == true)
        for step in [1, 1_000] {
            let file = try ReadFile(bytes, step: step) { $0.encoding = name }
            #expect(file.lines == ["1 {\"a\":\"Prüfen\"}"])
        }
    }

    @Test func `Japanese text of Windows keeps its backslashes`() throws {
        // 受注, and ① with a kanji whose second byte is that of a backslash.
        let word: [UInt8] = [0x8E, 0xF3, 0x92, 0x8D, 0x87, 0x40, 0x95, 0x5C]
        let bytes = Array(#"{"a":"C:\\"#.utf8) + word + Array("~\"}".utf8)
        for name in ["cp932", "Shift_JIS", "sjis"] {
            #expect(try ReadFile(bytes) { $0.encoding = name }.lines == [#"1 {"a":"C:\\受注①表~"}"#])
        }
    }

    @Test func `a letter that waits for an accent is not lost at the end`() throws {
        let text = "unique_id,host_name,file_name,start_time,script_name\na,h,f,t,Import"
        let lines = try ReadFile(text) { $0.encoding = "windows-1258" }.lines
        #expect(lines.count == 1 && lines[0].hasSuffix("\"Import\"}"))
    }

    @Test func `text is not garbled by an encoding that it does not have`() throws {
        let utf8 = Array(text.utf8)
        #expect(refusal(utf8) { $0.encoding = "latin1" }?.hasPrefix("is UTF-8 already") == true)
        let marked = try ReadFile([0xEF, 0xBB, 0xBF] + utf8) { $0.encoding = "latin1" }
        #expect(marked.lines == [line])
        #expect(
            refusal(utf8) { $0.encoding = "no-such" }?.contains("unknown encoding no-such") == true)
    }

    @Test(arguments: [7, 100_000])
    func `one invalid byte anywhere is an objection to the file`(step: Int) throws {
        let count = EventFile.headBytes / text.utf8.count + 100
        let good = Array(String(repeating: text, count: count).utf8)
        func objection(_ tail: [UInt8], mayGrow: Bool = false) throws -> String? {
            var options = EventFile.Options(parameters: parameters)
            options.mayGrow = mayGrow
            var file = EventFile(options)
            let bytes = good + tail
            for start in stride(from: 0, to: bytes.count, by: step) {
                file.append(Array(bytes[start...].prefix(step)))
                while try file.next() != nil {}
            }
            file.end()
            while try file.next() != nil {}
            return file.objection
        }
        let expected = "is not UTF-8 in line \(count + 1):"
        #expect(try objection([]) == nil)
        #expect(
            try objection(Array("{\"a\":\"".utf8) + [0xFC, 0x22, 0x7D, 0x0A])?.hasPrefix(expected)
                == true)
        // The file ends within a character, which its writer may still complete.
        let cut = Array("{\"a\":\"漢".utf8.dropLast())
        #expect(try objection(cut)?.hasPrefix(expected) == true)
        #expect(try objection(cut, mayGrow: true) == nil)
    }

    @Test func `a resumed import objects to no character that lies in two pieces`() throws {
        let bytes = Array(String(repeating: text, count: 20).utf8)
        let place = try ReadFile(bytes).events[15].next
        var file = EventFile(EventFile.Options(parameters: parameters), from: place)
        var count = 0
        for byte in bytes {
            file.append([byte])
            while try file.next(judgesNow: file.hasLine) != nil { count += 1 }
        }
        file.end()
        while try file.next() != nil { count += 1 }
        #expect(count == 4 && file.objection == nil)
    }

    @Test func `gzip is unpacked, in pieces and members, and its end is missed`() throws {
        func pack(_ bytes: [UInt8]) -> [UInt8] {
            var packed: [UInt8] = []
            Deflation().pack(bytes.span, flush: .end, to: &packed)
            return packed
        }
        let packed = pack(Array(text.utf8)) + pack(Array(text.utf8))
        for step in [1, 1_000] {
            #expect(try ReadFile(packed, step: step).lines == [line, "2 \(text.dropLast())"])
        }
        let long = pack(Array(String(repeating: text, count: sampleSize(50_000)).utf8))
        #expect(try ReadFile(long, step: 4_096).events.count == sampleSize(50_000))
        #expect(refusal(Array(packed.dropLast(3)))?.hasPrefix("is truncated") == true)
        #expect(refusal(Array(packed.prefix(20)) + [1, 2, 3])?.hasPrefix("is ") == true)
    }

    @Test(arguments: [
        ("PK\u{3}\u{4}....xl/workbook.xml", "is an Excel workbook: save it as CSV UTF-8"),
        ("PK\u{3}\u{4}....a.csv", "is a ZIP archive: unpack it first"),
        ("%PDF-1.7", "is a PDF document"), ("{\\rtf1", "is formatted text (RTF)"),
        ("<?xml version=\"1.0\"?>", "is XML or HTML"),
        ("\0\u{1}\0\0\0\0\0\0\0\0\0\0\0\0\0HBAM7", "is a FileMaker database"),
        ("a\0\0b\0\u{1}\0\0\u{2}c\0\0", "is not a text file"),
    ]) func `files of other programs are named`(_ text: String, _ reason: String) {
        #expect(refusal(Array(text.utf8))?.hasPrefix(reason) == true)
    }
}
