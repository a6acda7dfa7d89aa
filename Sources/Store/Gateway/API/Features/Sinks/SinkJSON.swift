import Diagnosis
import JSON
import Ledger
import Records

/// Sinks as JSON.
enum SinkJSON {
    static let schema: Schema = .of(SinkView.self)
    static let listSchema: Schema = .object([.required("sinks", .array(schema))])

    static func list(
        _ sinks: [SubscriptionRow], _ unread: UnreadTimes, at time: Timestamp, _ state: GatewayState
    ) -> JSONObject {
        let views: [SinkView] = sinks.compactMap { row in
            var view = view(row, logEnd: state.logEnd, at: time, state.targetSite, state.directory)
            view?.unread = unread.view(of: row)
            return view
        }
        return ["sinks": views]
    }

    static func state(of row: SubscriptionRow, _ sink: Sink, at time: Timestamp) -> String {
        if sink.pause != nil { return "paused" }
        return failure(of: sink) != nil
            ? "failing" : row.readUntil > time ? "delivering" : "waiting"
    }

    private static func failure(of sink: Sink) -> String? {
        sink.history.health.isFailing ? sink.history.health.lastError : sink.trouble
    }

    static func view(
        _ row: SubscriptionRow, logEnd: Sequence, at time: Timestamp, _ site: TargetSite,
        _ directory: Directory?
    ) -> SinkView? {
        guard let sink = row.sink else { return nil }
        var view = SinkView()
        (view.name, view.settings) = (row.name, settings(of: row))
        (view.madeBy, view.createdAt) = (row.maker, row.createdAt)
        (view.nextSequence, view.behind) = (row.position.value, row.behind(logEnd))
        view.state = state(of: row, sink, at: time)
        view.reason = sink.pause ?? failure(of: sink) ?? ""
        if view.state == "waiting" {
            view.reason = site.waitReason(of: row.name, sink.kind, directory)
        }
        (view.skipped, view.resending) = (sink.history.skippedCount, sink.history.resendingCount)
        let health = sink.history.health
        if health.lastSuccessAt != .absent { view.lastSuccessAt = health.lastSuccessAt }
        if health.lastErrorAt != .absent {
            (view.lastError, view.lastErrorAt) = (health.lastError, health.lastErrorAt)
        }
        return view
    }

    static func settings(of row: SubscriptionRow) -> SinkView.Settings {
        var view = SinkView.Settings()
        guard let sink = row.sink else { return view }
        (view.kind, view.address) = (sink.kind.slug, sink.address)
        (view.filters, view.term, view.query) = (row.filters, row.term, row.query)
        view.batches = sink.options.contains(.batches)
        view.omitsNotes = sink.options.contains(.withoutNotes)
        view.includesAdministration = sink.options.contains(.administration)
        view.hasNewlineFraming = sink.options.contains(.newlineFraming)
        view.includesRemovals = row.wantsRemovals
        return view
    }
}

extension Sink.Options {
    /// Each option with its name as a parameter.
    static let named: [(name: ParameterName, option: Sink.Options)] = [
        (.batch, .batches), (.withoutNotes, .withoutNotes), (.administration, .administration),
        (.newlineFraming, .newlineFraming), (.removals, .removals),
    ]
}
