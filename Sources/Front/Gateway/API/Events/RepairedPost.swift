import Bytes
import HTTPWire
import JSON

/// A copy of a post that could not be decoded, without the defects that must not cost its event:
///
/// - Half of a surrogate pair, which JavaScript leaves when it cuts a text inside an emoji, becomes
///   U+FFFD. Ids, tokens and times are never altered.
/// - A query parameter that the route ignores may be repeated or badly encoded.
///
/// Strict requests are not repaired.
struct RepairedPost {
    private static let replacement: [UInt8] = Array(#"\ufffd"#.utf8)
    private static let freeText: [ParameterName] = [
        .scriptName, .hostName, .fileName, .notes, .updatedIn,
    ]
    private static let exactText: [ParameterName] = [
        .uniqueID, .startTime, .stopTime, .expectedRevision, .token, .application,
    ]

    /// The request, with unchanged offsets.
    let bytes: [UInt8]
    /// Whether the event is recorded with other text than was sent.
    let altersEvent: Bool

    /// Reads the repaired parameters into `set`. Throws `refusal` if the post may not be repaired, and
    /// otherwise the defect that remains.
    init(
        _ incoming: IncomingRequest, _ original: Span<UInt8>, after refusal: Refusal,
        into set: inout ParameterSet
    ) throws(Refusal) {
        let (head, body) = (incoming.head, incoming.body)
        let escapes = JSONEscape.unpairedSurrogates(original, in: body)
        let query = Self.withoutIgnoredValues(original.copy(head.query ?? 0..<0))
        guard !escapes.isEmpty || !query.isEmpty,
            (try? set.read(original, body: 0..<0, query: query.indices, in: query, mayBeEmpty: true))
                != nil,
            (try? StrictRequests.isStrict(head, original, set)) == false
        else { throw refusal }
        var repaired = original.copy(0..<original.count)
        for offset in escapes {
            repaired.replaceSubrange(
                offset..<offset + Self.replacement.count, with: Self.replacement)
        }
        try set.read(repaired.span, body: body, query: query.indices, in: query)
        let altered = Self.members(of: set, repaired.span, differingFrom: original)
        guard !altered.contains(where: Self.exactText.contains) else { throw refusal }
        bytes = repaired
        altersEvent = !altered.isEmpty
    }

    /// The parameters of `freeText` and `exactText` whose values in the body were changed.
    private static func members(
        of set: ParameterSet, _ bytes: Span<UInt8>, differingFrom original: Span<UInt8>
    ) -> [ParameterName] {
        guard set.hasBodyObject else { return [] }
        let document = set.document
        var altered: [ParameterName] = []
        var next = document.firstChild(of: document.root)
        while let name = next {
            next = document.nextName(after: name, in: document.root)
            let value = document[document.value(of: name)].range
            guard !bytes.equals(original.extracting(value), in: value) else { continue }
            let text = document.string(name, from: bytes)
            altered += (freeText + exactText).filter { $0.text == text }
        }
        return altered
    }

    /// The query string with each ignored parameter named once and without a value, which is enough to
    /// report it.
    private static func withoutIgnoredValues(_ query: [UInt8]) -> [UInt8] {
        var kept: [[UInt8]] = []
        var ignored: [String] = []
        for part in query.split(separator: UInt8(ascii: "&")) {
            let sent = Array(part.prefix { $0 != UInt8(ascii: "=") })
            let name = PercentEncoding.decode(sent) ?? sent
            let text = PercentEncoding.encode(String(decoding: name, as: UTF8.self))
            if UnknownParameters.takesInQuery(name.span, EventRoutes.create) {
                kept.append(Array(part))
            } else if ignored.count <= UnknownParameters.countLimit, !ignored.contains(text) {
                ignored.append(text)
            }
        }
        return Array((kept + ignored.map { Array($0.utf8) }).joined(separator: "&".utf8))
    }
}
