import Bytes
import HTTPWire
import JSON

/// A copy of a post that could not be decoded, without the defects that must not cost its event:
///
/// - Half of a surrogate pair, which JavaScript leaves when it cuts a text inside an emoji, becomes
///   U+FFFD. Ids, tokens and times are never altered.
/// - A query parameter that the route does not know may be repeated or badly encoded.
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
        let query = Self.repaired(query: original.copy(head.query ?? 0..<0))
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
            if KeptMembers.keeps(Array((text ?? "").utf8)) { altered.append(.notes) }
            altered += (freeText + exactText).filter { $0.text == text }
        }
        return altered
    }

    /// The query string with each unknown parameter named once, which is enough to report it. Only
    /// those that become notes keep their values, one to a line.
    private static func repaired(query: [UInt8]) -> [UInt8] {
        func text(_ sent: ArraySlice<UInt8>) -> String {
            let spaced = sent.map { $0 == UInt8(ascii: "+") ? 0x20 : $0 }
            return String(decoding: PercentEncoding.decode(spaced) ?? spaced, as: UTF8.self)
        }
        var known: [[UInt8]] = []
        var unknown: [(name: String, values: [String])] = []
        for part in query.split(separator: UInt8(ascii: "&")) {
            let sent = part.prefix { $0 != UInt8(ascii: "=") }
            let name = text(sent)
            let nameBytes = Array(name.utf8)
            let isKept = KeptMembers.keeps(nameBytes)
            let values = isKept ? [text(part.dropFirst(sent.count + 1))] : []
            if UnknownParameters.takesInQuery(nameBytes.span, EventRoutes.create) {
                known.append(Array(part))
            } else if let index = unknown.firstIndex(where: { $0.name == name }) {
                unknown[index].values += values
            } else if isKept || unknown.count <= UnknownParameters.countLimit {
                unknown.append((name, values))
            }
        }
        let parts: [[UInt8]] = unknown.map { name, values in
            let value = PercentEncoding.encode(values.joined(separator: "\n"))
            return Array("\(PercentEncoding.encode(name))=\(value)".utf8)
        }
        return Array((known + parts).joined(separator: "&".utf8))
    }
}
