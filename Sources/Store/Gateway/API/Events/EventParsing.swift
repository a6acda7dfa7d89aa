import Bytes
import JSON
import Records
import Times

/// Reads and judges the parameters of one event, all of them, in the order of the contract.
struct EventParsing {
    var parameters = EventParameters()
    var expected: Revision?
    private(set) var views: RequestedViews = .init()
    var faults: [ParameterFault] = []
    /// A time needs the application's zone, and this gateway does not know it.
    private(set) var lacksZone = false
    /// The last time has its offset from UTC.
    private(set) var namesZone = false
    /// A date contradicts the application's `date_order`, or there is none and it had to be guessed.
    private(set) var doubtsDateOrder: Bool = false
    /// Faults of times that are none by the application's present settings, and might be by others.
    private var conventionFaults = 0
    private var kept: KeptMembers = .init()
    /// Buffers for notes that are not stored as sent.
    private var newNotes: [UInt8] = []
    private var newDocument: JSONDocument = .init()
    /// It may have been recorded when the settings were others.
    var mayBeRepeated: Bool { faults.count == conventionFaults }

    /// Fills everything from `set`; `bytes` is what its document was parsed from.
    ///
    /// The ranges of `parameters` count in `set.text`, to which notes are appended.
    mutating func read(
        _ set: inout ParameterSet, _ bytes: Span<UInt8>, times: TimeReading,
        arrival: Timestamp = .absent
    ) {
        faults.removeAll(keepingCapacity: true)
        parameters = EventParameters()
        parameters.uniqueID = required(.uniqueID, Limits.shortStringBytes, set)
        if let offset = controlCharacter(parameters.uniqueID, set.text.span) {
            fault(.uniqueID, .notAllowed, "no control characters; there is one at byte \(offset)")
        }
        parameters.scriptName = required(.scriptName, Limits.longStringBytes, set)
        parameters.hostName = required(.hostName, Limits.shortStringBytes, set)
        parameters.fileName = required(.fileName, Limits.longStringBytes, set)
        readTimes(set, times, arrival)
        readNotes(&set, bytes)
        if !set.hasOnly(EventRoutes.create.parameters) { keepUnknownMembers(&set, bytes) }
        redactNotes(&set)
        parameters.updatedIn = optional(.updatedIn, Limits.shortStringBytes, set)
        views = RequestedViews(set, &faults)
        readExpectedRevision(set, bytes)
    }

    private mutating func readTimes(
        _ set: ParameterSet, _ reading: TimeReading, _ arrival: Timestamp
    ) {
        (lacksZone, namesZone, doubtsDateOrder) = (false, false, false)
        conventionFaults = 0
        parameters.startTime = required(.startTime, .max, set)
        let start = written(parameters.startTime, set, reading)
        // Its faults come behind those of the start.
        var stop: Result<WrittenTime, TimeDefect>?
        if case .text(let range) = set[.stopTime] { stop = written(range, set, reading) }
        let (first, last): (WrittenTime?, WrittenTime?) = (try? start?.get(), try? stop?.get())
        var times = reading
        if let first {
            doubtsDateOrder =
                !times.chooseOrder(start: first, stop: last, arrival: arrival)
                || reading.isContradicted(by: first) || last.map(reading.isContradicted) == true
        }
        let started = moment(.startTime, start, beside: stop, set, times)
        parameters.stopTime = optional(.stopTime, .max, set)
        let stopped = moment(
            .stopTime, stop, beside: start, notBefore: started ?? .absent, set, times)
        (parameters.startedAt, parameters.stoppedAt) = (started ?? .absent, stopped ?? .absent)
        guard let first, let started else { return }
        if let stopped, TimeReading.isBefore(stopped, start: started) {
            fault(.stopTime, .beforeStart, "stop_time is earlier than start_time")
            if first.dependsOnConventions || last?.dependsOnConventions == true {
                conventionFaults += 1
            }
        } else if !first.namesZone && times.isRepeated(started)
            || last?.namesZone == false && stopped.map(times.isRepeated) == true,
            let live = times.liveMoments(start: first, stop: last, arrival: arrival)
        {
            parameters.startedAt = live.start
            if stopped != nil { parameters.stoppedAt = live.end }
        }
    }

    /// nil for a parameter that is absent, or was refused.
    private func written(
        _ range: Range<Int>, _ set: ParameterSet, _ times: TimeReading
    ) -> Result<WrittenTime, TimeDefect>? {
        guard !range.isEmpty else { return nil }
        do throws(TimeDefect) {
            return .success(try times.written(set.text.span, range))
        } catch {
            return .failure(error)
        }
    }

    /// The moment that a time names; nil, and the fault, where it names none.
    private mutating func moment(
        _ name: ParameterName, _ time: Result<WrittenTime, TimeDefect>?,
        beside other: Result<WrittenTime, TimeDefect>?, notBefore start: Timestamp = .absent,
        _ set: ParameterSet, _ times: TimeReading
    ) -> Timestamp? {
        guard let time else { return nil }
        do throws(TimeDefect) {
            let time = try time.get()
            namesZone = time.namesZone
            return try times.moment(time, beside: try? other?.get(), notBefore: start)
        } catch .unknownZone {
            lacksZone = true
        } catch {
            guard case .text(let range) = set[name] else { return nil }
            fault(name, .notATime, error.detail(of: Array(set.text[range])))
            if (try? time.get())?.dependsOnConventions ?? false { conventionFaults += 1 }
        }
        return nil
    }

    private mutating func readNotes(_ set: inout ParameterSet, _ bytes: Span<UInt8>) {
        switch set[.notes] {
        case .absent: break
        case .text(let range):
            if !range.isEmpty { fault(.notes, .wrongType, "an array of JSON values") }
        case .value(let node):
            guard set.document.kind(node) == .array else {
                return fault(.notes, .wrongType, "an array of JSON values")
            }
            let raw = set.document[node].range
            guard raw.count <= Limits.notesBytes else {
                return fault(.notes, .tooLong, "\(Limits.notesBytes) bytes at most, as sent")
            }
            let start = set.text.count
            set.text.append(bytes.extracting(raw))
            parameters.notes = start..<set.text.count
            let canonical = set.text.count
            set.document.appendCanonical(node, from: bytes, to: &set.text)
            parameters.canonicalNotes = canonical..<set.text.count
        }
    }

    /// Adds the unknown parameters that must not get lost to the notes.
    private mutating func keepUnknownMembers(_ set: inout ParameterSet, _ bytes: Span<UInt8>) {
        guard kept.collect(set, bytes, isShortened: false) else { return }
        if addKeptNotes(&set) { return }
        _ = kept.collect(set, bytes, isShortened: true)
        if addKeptNotes(&set) { return }
        fault(
            .notes, .tooLong, "\(Limits.notesBytes) bytes at most, with the fields kept as notes")
    }

    private mutating func addKeptNotes(_ set: inout ParameterSet) -> Bool {
        newNotes.removeAll(keepingCapacity: true)
        newNotes.append(UInt8(ascii: "["))
        if let notes = parameters.notes, parameters.canonicalNotes?.count != "[]".utf8.count {
            newNotes.append(contentsOf: set.text[notes].dropFirst().dropLast())
            newNotes.append(UInt8(ascii: ","))
        }
        newNotes.append(contentsOf: kept.notes)
        newNotes.append(UInt8(ascii: "]"))
        return replaceNotes(&set)
    }

    /// Redacts the secrets of tokens before the event is hashed, so that a retry is a duplicate.
    private mutating func redactNotes(_ set: inout ParameterSet) {
        // The second pass finds tokens that are written with escapes.
        for pass in 1...2 {
            guard let sent = parameters.notes, let canonical = parameters.canonicalNotes,
                TokenRedaction.mayHaveToken(set.text.span.extracting(canonical))
            else { return }
            let text = Array(set.text[pass == 1 ? sent : canonical])
            newNotes = TokenRedaction.redact(text)
            if newNotes != text, !replaceNotes(&set) {
                return fault(.notes, .notAllowed, "the secret of a token that cannot be redacted")
            }
        }
    }

    /// Makes `newNotes` the event's notes. Returns false if a post could not have had them.
    private mutating func replaceNotes(_ set: inout ParameterSet) -> Bool {
        guard newNotes.count <= Limits.notesBytes else { return false }
        // An outer array stands for the event, whose nesting is limited.
        newNotes.insert(UInt8(ascii: "["), at: 0)
        newNotes.append(UInt8(ascii: "]"))
        let json = newNotes
        guard (try? newDocument.parse(json.span)) != nil,
            let notes = newDocument.firstChild(of: newDocument.root)
        else { return false }
        let start = set.text.count
        set.text.append(contentsOf: json.dropFirst().dropLast())
        let end = set.text.count
        newDocument.appendCanonical(notes, from: json.span, to: &set.text)
        parameters.notes = start..<end
        parameters.canonicalNotes = end..<set.text.count
        return true
    }

    private mutating func readExpectedRevision(_ set: ParameterSet, _ bytes: Span<UInt8>) {
        expected = nil
        switch set[.expectedRevision] {
        case .absent: break
        case .text(let range):
            if !range.isEmpty { fault(.expectedRevision, .wrongType, "a whole number from 0") }
        case .value(let node):
            if let number = set.document.integer(node, from: bytes), number >= 0 {
                expected = Revision(UInt32(clamping: number))
            } else {
                fault(.expectedRevision, .wrongType, "a whole number from 0")
            }
        }
    }

    private mutating func required(
        _ name: ParameterName, _ limit: Int, _ set: ParameterSet
    ) -> Range<Int> {
        switch set[name] {
        case .absent: fault(name, .missing, "it is required")
        case .value: fault(name, .wrongType, "a string")
        case .text(let range):
            if range.isEmpty {
                fault(name, .empty, "at least one character")
            } else if range.count > limit {
                fault(name, .tooLong, "\(limit) bytes of UTF-8 at most")
            } else {
                return range
            }
        }
        return 0..<0
    }

    private mutating func optional(
        _ name: ParameterName, _ limit: Int, _ set: ParameterSet
    ) -> Range<Int>? {
        switch set[name] {
        case .absent: return nil
        case .value:
            fault(name, .wrongType, "a string")
            return nil
        case .text(let range):
            guard !range.isEmpty else { return nil }
            guard range.count <= limit else {
                fault(name, .tooLong, "\(limit) bytes of UTF-8 at most")
                return nil
            }
            return range
        }
    }

    /// The place of the first control character (C0, DELETE or C1) in the text, or nil.
    private func controlCharacter(_ range: Range<Int>, _ text: Span<UInt8>) -> Int? {
        for offset in range {
            let byte = text[offset]
            let isC1 =
                byte == 0xC2 && offset + 1 < range.upperBound && text[offset + 1] < 0xA0
            if byte < 0x20 || byte == 0x7F || isC1 { return offset - range.lowerBound }
        }
        return nil
    }

    private mutating func fault(
        _ name: ParameterName, _ kind: ParameterFault.Kind, _ detail: String
    ) {
        faults.append(ParameterFault(name.text, kind, detail))
    }
}
