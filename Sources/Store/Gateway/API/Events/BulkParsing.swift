import Bytes
package import HTTPWire
import JSON
package import Records

/// A bulk body on its way, event by event: NDJSON, or one JSON array.
///
/// A lone carriage return ends a line where it stands between two objects, as old programs write lines. Anywhere else
/// it is the white space that it always was.
package struct BulkParsing: Sendable {
    /// What became of the next event of the body.
    package enum Next: Sendable {
        /// Its draft was appended to `EventIngest.draft`.
        /// `refusalOfNew`: what to say unless it is recorded already.
        case event(uniqueID: [UInt8], expected: Revision?, refusalOfNew: Refusal?)
        case refused(Refusal)
        /// Its end was not met yet.
        case unfinished
        case end
    }

    /// With what stands in front of the body and behind it.
    let bytes: [UInt8]
    private let body: Range<Int>
    /// The next byte to read.
    package private(set) var offset: Int
    /// Where the line at `offset` begins, and whether anything stands in it so far.
    private var lineStart: Int
    private var isBlank = true
    /// The first carriage return behind what stands in the line so far.
    private var carriageReturn: Int?
    /// What is left of an array; nil where there are lines.
    private var elements: JSONElements?
    /// What of it was not looked at yet.
    private var unchecked: JSONElements?
    let credential: Credential
    package let options: BulkOptions
    let isStrict: Bool
    /// By what the request was admitted.
    package var access: EventAccess {
        EventAccess(
            credential: credential, use: options.suppressesAlerts ? .appendWithoutAlerts : .append,
            reach: .all)
    }

    /// Bytes of memory.
    package var heldBytes: Int { bytes.capacity }

    /// Takes over the buffer and what stands in `body` of it; `check` comes before the first event. Throws when it is JSON and no array.
    package init(
        _ bytes: [UInt8], in body: Range<Int>, isArray: Bool, credential: Credential,
        options: BulkOptions = BulkOptions(), isStrict: Bool = false
    ) throws(Refusal) {
        let body = try BodyText.range(bytes.span, body)
        self.bytes = bytes
        self.credential = credential
        self.options = options
        self.isStrict = isStrict
        self.body = body
        offset = body.lowerBound
        lineStart = offset
        guard isArray else { return }
        elements = JSONElements(bytes.span, in: body)
        unchecked = elements
        guard elements == nil else { return }
        if body.count <= GatewayLimits.bodyBytes {
            var document = JSONDocument(valueLimit: GatewayLimits.bodyValues)
            try judge { () throws(JSONDefect) in try document.parse(bytes.span, in: body) }
        }
        throw Refusal(.noParamsDecoded, "The body is JSON, but not an array of events.")
    }

    /// Goes on to look, for about as many bytes, whether the array has an end and where its elements are; true when
    /// that is so to its end. What is in an element is judged with it, as in lines.
    package mutating func check(byteCount: Int = .max) throws(Refusal) -> Bool {
        guard var rest = unchecked else { return true }
        var left = byteCount
        var isOver = false
        try judge { () throws(JSONDefect) in
            while left > 0, !isOver {
                let start = rest.offset
                isOver = try rest.next(bytes.span, byteCount: left) == nil
                left -= rest.offset - start
            }
        }
        unchecked = isOver ? nil : rest
        return isOver
    }

    private func judge(_ reading: () throws(JSONDefect) -> Void) throws(Refusal) {
        do throws(JSONDefect) {
            try reading()
        } catch {
            throw Refusal(
                .invalidEncodedParams,
                "The body is not well-formed JSON: \(error.kind.text) at byte \(error.offset - body.lowerBound)."
            )
        }
    }

    /// Whether a bulk request's body is one array rather than lines.
    package static func isArray(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Bool {
        MediaType.isJSON(head.contentType, bytes)
    }

    /// Reads the next event, and appends its record to `EventIngest.draft`. It takes the whole core
    /// because a class that owns one would have to copy the state to pass both parts.
    package mutating func nextEvent(isDryRun: Bool = false, in core: inout GatewayCore) -> Next {
        guard let event = next() else { return .end }
        guard !event.isEmpty else { return .unfinished }
        guard event.count <= GatewayLimits.bodyBytes else {
            return .refused(
                Refusal(
                    .payloadTooLarge, "An event takes \(GatewayLimits.bodyBytes) bytes at most."))
        }
        do throws(Refusal) {
            return try core.features.events.read(
                event, of: self, isDryRun: isDryRun, &core.features.warnings, core.state)
        } catch {
            return .refused(error)
        }
    }

    /// Where the next event is; nil behind the last one. Empty when its end was not met within the bytes of a turn.
    private mutating func next() -> Range<Int>? {
        guard var rest = elements else { return nextLine() }
        // It was read to its end before, so that nothing is thrown.
        let element = try? rest.next(bytes.span, byteCount: GatewayLimits.searchedBytes)
        elements = rest
        offset = rest.offset
        return element
    }

    /// The next line that is not blank.
    private mutating func nextLine() -> Range<Int>? {
        let end = min(body.upperBound, offset + GatewayLimits.searchedBytes)
        while offset < end {
            if !isBlank, carriageReturn == nil {
                offset = bytes.span.lineEnd(from: offset, end: end)
                guard offset < end else { break }
            }
            let byte = bytes[offset]
            offset += 1
            if byte == 0x0A {
                if let line = endLine(before: offset - 1) { return line }
            } else if byte == 0x0D {
                if !isBlank, carriageReturn == nil { carriageReturn = offset - 1 }
            } else if byte != 0x20, byte != 0x09 {
                if let lineEnd = carriageReturn {
                    carriageReturn = nil
                    if byte == UInt8(ascii: "{"), bytes[lineEnd - 1] == UInt8(ascii: "}") {
                        offset -= 1
                        return endLine(before: lineEnd)
                    }
                }
                isBlank = false
            }
        }
        return offset < body.upperBound ? offset..<offset : endLine(before: offset)
    }

    /// The line that ends there; nil when it is blank.
    private mutating func endLine(before end: Int) -> Range<Int>? {
        defer {
            lineStart = offset
            isBlank = true
            carriageReturn = nil
        }
        return isBlank ? nil : lineStart..<end
    }
}
