import HTTPWire
import Testing

@testable import Gateway

/// Posts with half of a surrogate pair, or with a malformed query parameter.
@Suite struct RepairedPostTests {
    /// Pieces of JSON strings, with their UTF-16 code units.
    private static let pieces: [(json: String, units: [UInt16])] = [
        (#"\ud83d"#, [0xD83D]), (#"\uDE00"#, [0xDE00]), (#"\\"#, [0x5C]), (#"\n"#, [0x0A]),
        ("ud83d", Array("ud83d".utf16)), (#"\u00e9"#, [0xE9]), ("😀", [0xD83D, 0xDE00]),
    ]

    private static func record(_ request: TestRequest) -> (draft: [UInt8], isAltered: Bool)? {
        var gateway = TestGateway()
        guard case .append(let event) = gateway.admit(request).admission else { return nil }
        return (gateway.core.features.events.draft, event.hasReplacedText)
    }

    @Test func `every short text is recorded as a decoder of UTF-16 would read it`() throws {
        let all = Self.pieces
        for first in all {
            for second in all {
                for third in all {
                    let parts = [first, second, third]
                    let text = String(decoding: parts.flatMap(\.units), as: UTF16.self)
                    let escaped = text.utf16.map {
                        "\\u" + String(0x10000 + Int($0), radix: 16).dropFirst()
                    }
                    let sent = parts.map(\.json).joined()
                    let found = try #require(Self.record(.create(["file_name": "\"\(sent)\""])))
                    let expected = Self.record(.create(["file_name": "\"\(escaped.joined())\""]))
                    #expect(found.draft == expected?.draft, "\(sent)")
                    #expect(found.isAltered == text.unicodeScalars.contains("\u{FFFD}"), "\(sent)")
                }
            }
        }
    }

    @Test func `ids, tokens, times and strict requests are not repaired`() throws {
        let half = #""\ud83d""#
        var (byHeader, byQuery) = (
            TestRequest.create(["notes": "[\(half)]"]), TestRequest.create(["notes": "[\(half)]"])
        )
        byHeader.headers = [("Prefer", "handling=strict")]
        byQuery.target += "?strict=true"
        let requests: [TestRequest] = [
            .create(["unique_id": half]), .create(["token": half]), .create(["stop_time": half]),
            .create(["application": half]), .create(["unique_id": half, "file_name": half]),
            .create(["notes": "[\(half),]"]), byHeader, byQuery,
        ]
        for request in requests {
            var gateway = TestGateway()
            #expect(
                try TestAnswer(gateway.answer(request)).string("status") == "invalid-encoded-params"
            )
        }
    }

    @Test func `a post with another defect too is told of that one`() throws {
        var gateway = TestGateway()
        let response = try TestAnswer(gateway.answer(.create(["notes": #"["\ud83d",]"#])))
        #expect(response.string("message")?.contains("unexpected character") == true)
    }

    @Test func `half a character in an ignored parameter alters nothing`() {
        let found = Self.record(.create(["other": #"["\ud83d"]"#]))
        #expect(found?.draft == Self.record(.create())?.draft && found?.isAltered == false)
    }

    @Test(arguments: [
        ("a[]=1&a[]=2", "a%5B%5D"), ("a=100%&b=%E9", "a, b"), ("%=1&%=2", "%25"),
        ("a=1&a=2&updated_in=x&strict=false", "a"), ("updated_in=a&updated_in=b", nil),
        ("updated_in=%", nil), ("a=1&a=2&strict=true", nil),
    ])
    func `only parameters that are ignored may be malformed`(query: String, ignored: String?) throws
    {
        var (gateway, request) = (TestGateway(), TestRequest.create())
        request.target += "?" + query
        let response = gateway.answer(request)
        guard let ignored else {
            let message = try #require(try TestAnswer(response).string("message"))
            #expect(
                message.hasPrefix("The query string is malformed: a ") && !message.contains("("))
            return
        }
        #expect(response.status == 200 && gateway.core.handling.ignoredParameters == ignored)
    }
}
