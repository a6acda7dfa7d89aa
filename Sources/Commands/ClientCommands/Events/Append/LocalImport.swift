package import CommandLine
package import EventFiles
import Linux
import Records

/// Reads a file as `append` does, but without a gateway: dates are month first unless the file or
/// a flag says otherwise.
package struct LocalImport: ~Copyable {
    private var reader: EventReader
    private let application: String?
    private let statedOrder: DateOrder?
    private let fromLine: UInt64
    /// Whether stops have the date of their start.
    private let sharesDate: Bool
    private var order: DateOrder
    private var members: EventMembers = .init()

    package var name: String { reader.name }
    package var isFile: Bool { reader.isFile }
    /// Why `append` would refuse the events so far.
    package var objection: CommandFailure? { reader.objection }

    package init(_ path: String, _ arguments: Arguments) throws {
        let options: EventFile.Options = try ImportFlags.options(arguments)
        let application: String? = try ImportFlags.application(arguments)
        let statedOrder: DateOrder? = try ImportFlags.dateOrder(arguments)
        let fromLine: UInt64 = try ImportFlags.fromLine(arguments) ?? 1
        reader = try EventReader(path, options, from: nil)
        self.application = application
        self.statedOrder = statedOrder
        self.fromLine = fromLine
        sharesDate = options.columns?.sharesDate ?? false
        order = statedOrder ?? .monthFirst
    }

    /// Reads a regular file once, unless the order is stated.
    package mutating func dateOrder() throws -> DateOrder {
        guard statedOrder == nil, reader.isFile else { return order }
        var dates = DateEvidence(chosen: nil)
        let now = Timestamp(microseconds: Clock.wallMicroseconds())
        var members = EventMembers()
        try reader.scan { event in
            if members.read(event) {
                dates.add(members.timesInAnyOrder, line: event.line, now: now)
            }
        }
        order = (try? dates.settle()) ?? .monthFirst
        return order
    }

    package mutating func next() throws -> FileEvent? {
        while var event: FileEvent = try reader.next(mayWait: true) {
            guard event.line >= fromLine else { continue }
            guard members.read(event) else { return event }
            event = members.finishing(event, sharesDate: sharesDate, order: order)
            return application.map { members.event(event, application: $0) } ?? event
        }
        return nil
    }
}
