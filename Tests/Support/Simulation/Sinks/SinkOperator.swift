import Bytes
import Records

/// An administrator who keeps creating, changing and deleting sinks.
struct SinkOperator {
    static let names: [String] = ["hook", "siem"]
    private static let condition: String = "application:"

    private var addressCount: Int = 0

    /// The one condition that simulated sinks may have.
    static func application(of row: SubscriptionRow) -> String? {
        row.filters.first.map { String($0.dropFirst(condition.count)) }
    }

    static func filter(of row: SubscriptionRow) -> EventFilter {
        var filter = EventFilter()
        if row.sink?.options.contains(.administration) == true {
            filter.resources = .allAdministration
        }
        if let application = application(of: row) {
            filter.values = [AttributeValue(.application, Array(application.utf8))]
        }
        return filter
    }

    /// Commands that are sent one right after the other. `end`: of the log.
    mutating func draw(
        sinks: [SubscriptionRow], end: Int, _ random: inout RandomSource
    ) -> [DirectoryChange] {
        let name: String = random.pick(Self.names)
        guard let row = sinks.first(where: { $0.name == name }) else {
            return [create(name, end: end, &random)]
        }
        let skipped: [SkippedRange] = row.sink?.history.skipped ?? []
        let some: Range<Sequence> =
            skipped.isEmpty || random.chance(50)
            ? Sequence.zero..<row.position : random.pick(skipped).sequences
        switch random.below(100) {
        case 0..<60 where row.sink?.pause != nil: return [.pauseSink(row.id, false)]
        case 0..<10: return [.pauseSink(row.id, true)]
        case 10..<15: return [.pauseSink(row.id, false)]
        case 15..<45: return [.changeSink(row.id, .resend(some))]
        case 45..<50: return [.changeSink(row.id, .dismiss(some))]
        case 50..<62: return [.changeSink(row.id, .update(update(&random)))]
        case 62..<74: return [.changeSink(row.id, .resume(from: recent(end, &random)))]
        case 74..<86: return [.changeSink(row.id, .resume(from: Sequence(UInt64(end))))]
        case 86..<98: return [.deleteSubscription(row.id), create(name, end: end, &random)]
        default: return [.deleteSubscription(row.id)]
        }
    }

    mutating func create(_ name: String, end: Int, _ random: inout RandomSource) -> DirectoryChange
    {
        .createSubscription(
            SubscriptionRow(
                name: name, application: Sink.application, reach: .all, filters: filters(&random),
                term: "", maker: "simulation",
                position: random.chance(25) ? .greatest : recent(end, &random),
                sink: Sink(.webhook, address: nextAddress(), options: options(&random))))
    }

    private mutating func update(_ random: inout RandomSource) -> SinkUpdate {
        var update = SinkUpdate()
        if random.chance(50) { update.address = nextAddress() }
        if random.chance(50) { update.filters = filters(&random) }
        update.enabled = options(&random)
        update.disabled = Sink.Options([.batches, .administration]).subtracting(update.enabled)
        return update
    }

    private func recent(_ end: Int, _ random: inout RandomSource) -> Sequence {
        Sequence(UInt64(end - random.below(min(end, 30) + 1)))
    }

    private func filters(_ random: inout RandomSource) -> [String] {
        random.chance(35) ? [Self.condition + "planox2"] : []
    }

    private func options(_ random: inout RandomSource) -> Sink.Options {
        var options: Sink.Options = []
        if random.chance(65) { options.insert(.batches) }
        if random.chance(40) { options.insert(.administration) }
        return options
    }

    private mutating func nextAddress() -> String {
        addressCount += 1
        return "https://receiver.invalid/\(addressCount)"
    }
}
