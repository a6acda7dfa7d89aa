import Bytes
import CommandLine
import EventFiles
import JSON
import Records
import Times

/// The members of an event that decide how it is read: its application and its times.
package struct EventMembers {
    private var document = JSONDocument()
    package private(set) var bytes: [UInt8] = []

    package init() {}

    /// False if `event` could not be read from its file.
    mutating func read(_ event: FileEvent) -> Bool {
        guard case .event(let content) = event.content else { return false }
        return read(content)
    }

    package mutating func read(_ content: [UInt8]) -> Bool {
        bytes = content
        return (try? document.parse(content.span)) != nil
    }

    var uniqueID: [UInt8] {
        text("unique_id").map(unescaped) ?? member("unique_id").map {
            Array(bytes[document[$0].range])
        } ?? []
    }

    /// The start time and, if there is one, the stop time.
    var times: [[UInt8]] {
        [text("start_time"), text("stop_time")].compactMap(\.self).map(unescaped)
    }

    /// The names that tell one script from another.
    var script: [String] {
        [text("script_name"), text("file_name")].map {
            String(decoding: $0.map(unescaped) ?? [], as: UTF8.self)
        }
    }

    var isExported: Bool { member("start_time_utc") != nil }

    /// Whether it is a row of an export in JSON, where a late start has `"current":false`.
    var marksLateStarts: Bool { member("leaf_hash") != nil }

    var isMarkedLate: Bool { member("current").flatMap { document.boolean($0) } == false }

    /// Whether it is an export's row that may be a recovered revision, and that never was current.
    var isSupersededRecovery: Bool {
        marksLateStarts && isMarkedLate && member("alerts_suppressed") != nil
    }

    /// Whether it is an export's row for removed revisions, which has no content.
    var isRemoved: Bool {
        member("script_name") == nil && member("sequence") != nil
            && (["compacted", "erased", "expired"] as [StaticString]).contains { member($0) != nil }
    }

    /// Empty if it names none.
    var application: String {
        guard let node = member("application"), document.kind(node) != .null else { return "" }
        return document.string(node, from: bytes.span)
            ?? String(decoding: bytes[document[node].range], as: UTF8.self)
    }

    /// The start time and, if there is one, the stop time. Empty if both begin with a year of four
    /// digits, which leaves no order open.
    var timesInAnyOrder: [[UInt8]] {
        guard let start = text("start_time") else { return [] }
        let stop = text("stop_time")
        guard !beginsWithYear(start) || stop.map(beginsWithYear) == false else { return [] }
        return [start, stop].compactMap(\.self).map(unescaped)
    }

    /// Whether its start is read in its application's time zone.
    var lacksOffset: Bool {
        guard let start = text("start_time") else { return false }
        return (try? WrittenTime(bytes.span, document[start].content))?.namesZone == false
    }

    /// The UTC start and stop times, if the row comes from an export.
    var recordedTimes: [[UInt8]] {
        [text("start_time_utc"), text("stop_time_utc")].compactMap(\.self).filter(beginsWithYear)
            .map(unescaped)
    }

    /// `event`, which was read last, with the time that its duration gives. `sharesDate`: its stop moves to
    /// the next day if it came after midnight.
    mutating func finishing(
        _ event: FileEvent, sharesDate: Bool, order: DateOrder, zone: ZoneRules? = nil
    ) -> FileEvent {
        guard sharesDate || event.duration != nil, let start = text("start_time") else {
            return event
        }
        let (stop, time) = (text("stop_time"), unescaped(start))
        var content = bytes
        func set(_ node: Int?, to text: String?) {
            guard let text else { return }
            let json = node == nil ? "\"stop_time\":\"\(text)\"," : "\"\(text)\""
            content.replaceSubrange(node.map { document[$0].range } ?? 1..<1, with: json.utf8)
        }
        if let duration = event.duration, duration >= 0, stop == nil {
            set(
                member("stop_time"),
                to: RunDuration.time(time, plus: duration, order: order, zone: zone))
        } else if let duration = event.duration, duration < 0 {
            // The log has only the end of each run.
            set(start, to: RunDuration.time(time, plus: duration, order: order, zone: zone))
        } else if sharesDate, let stop {
            set(stop, to: OvernightStop.moved(start: time, stop: unescaped(stop), order: order))
        }
        let result = event.with(.event(content))
        return read(result) ? result : event
    }

    /// Whether the event names no application, or this one.
    func fits(application slug: String) -> Bool {
        let own: String = application
        return own.isEmpty || own.hasSameBytes(as: slug)
    }

    /// `event`, which was read last, with `slug` as its application; a fault if it names another.
    func event(_ event: FileEvent, application slug: String) -> FileEvent {
        let result: FileEvent.Content =
            fits(application: slug)
            ? .event(content(application: slug))
            : .fault("its application is \(Table.shorten(application, to: 64)), not \(slug)")
        return event.with(result)
    }

    private func content(application slug: String) -> [UInt8] {
        var value: [UInt8] = []
        JSONWriter.append(slug, to: &value)
        return content(with: "application", value)
    }

    mutating func set(_ name: StaticString, toText text: String) {
        var value: [UInt8] = []
        JSONWriter.append(text, to: &value)
        set(name, to: value)
    }

    /// `value` is JSON.
    package mutating func set(_ name: StaticString, to value: [UInt8]) {
        let before = bytes
        if !read(content(with: name, value)) { _ = read(before) }
    }

    private func content(with name: StaticString, _ value: [UInt8]) -> [UInt8] {
        var content = bytes
        if let node = member(name) {
            content.replaceSubrange(document[node].range, with: value)
        } else {
            let comma = document.firstChild(of: document.root) == nil ? "" : ","
            content.insert(contentsOf: Array("\"\(name)\":".utf8) + value + comma.utf8, at: 1)
        }
        return content
    }

    private func member(_ name: StaticString) -> Int? {
        document.member(name, of: document.root, in: bytes.span)
    }

    /// The node of a string that is not empty.
    private func text(_ name: StaticString) -> Int? {
        guard let node = member(name), document.kind(node) == .string else { return nil }
        return document[node].content.isEmpty ? nil : node
    }

    private func unescaped(_ node: Int) -> [UInt8] {
        var text: [UInt8] = []
        document.appendUnescaped(node, from: bytes.span, to: &text)
        return text
    }

    private func beginsWithYear(_ node: Int) -> Bool {
        bytes[document[node].content].prefix(4).allSatisfy { (0x30...0x39).contains($0) }
    }
}
