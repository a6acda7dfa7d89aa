package import Diagnosis
import JSON
package import PeerWire
import Records

/// The `retention` members of `GET /v1/cluster`, and the response of `GET /v1/retention`.
package enum RetentionStatusEncoder {
    static func response(_ schedule: RetentionStatus.Schedule?) -> Response {
        var view = RetentionSettingView()
        view.schedule = scheduleView(schedule)
        view.periods = schedule?.order.applications.map(\.text) ?? []
        return .json(view.jsonBytes)
    }

    /// The policy in force, which is the leader's, and how far it has come. Every credential may read
    /// this, so it names no application.
    static func view(_ status: RetentionStatus) -> RetentionView {
        var view = RetentionView()
        view.schedule = scheduleView(status.schedule)
        view.periodCount = UInt64(status.schedule?.order.applications.count ?? 0)
        view.segmentsToRecord = status.segmentsToRecord
        if status.oldestErasure > .zero { view.oldestPendingErasure = status.oldestErasure.value }
        switch status.oldestEvent {
        case .unknown: break
        case .noEvents: view.oldestEvent = .some(nil)
        case .event(let sequence, let recordedAt):
            var event = RetentionView.Event()
            (event.sequence, event.recordedAt) = (sequence.value, recordedAt)
            view.oldestEvent = event
        }
        return view
    }

    /// The period that applies to one application; nil if no application has one of its own.
    package static func period(of application: String, in status: RetentionStatus?)
        -> RetentionView.OwnPeriod?
    {
        guard let order = status?.schedule?.order, !order.applications.isEmpty, !application.isEmpty
        else { return nil }
        let own = order.applications.first { $0.slug == application }
        var period = RetentionView.OwnPeriod()
        period.application = application
        period.days =
            (own?.microseconds ?? order.keptMicroseconds) / CompactionOrder.dayMicroseconds
        return period
    }

    static func nodeView(_ status: RetentionStatus) -> NodeRetentionView {
        let schedule = scheduleView(status.schedule)
        var view = NodeRetentionView()
        (view.rule, view.source) = (schedule.rule, schedule.source)
        view.ignoredFlags = status.ignoredFlags.map { scheduleView($0).rule }
        return view
    }

    private static func scheduleView(_ schedule: RetentionStatus.Schedule?)
        -> RetentionView.Schedule
    {
        var view = RetentionView.Schedule()
        guard let schedule else { return view }
        view.rule.policy = schedule.order.policyText
        view.rule.everySeconds = schedule.periodMicroseconds / 1_000_000
        (view.nextRunAt, view.timeBound) = (schedule.nextRun, schedule.timeBound)
        (view.isHeldBack, view.setAt) = (schedule.isHeldBack, schedule.setAt)
        view.source = schedule.setAt == nil ? "flags" : "setting"
        view.suspendedBy = schedule.suspension.map { $0 == .restore ? "restore" : "upgrade" }
        return view
    }
}
