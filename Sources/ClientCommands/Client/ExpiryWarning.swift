import ExportFormat
import JSON

/// The member `expired` of a search or a report: events that it asks for may have expired.
struct ExpiryWarning {
    private let text: String

    /// nil if `object` has no valid such member.
    init?(_ response: JSONAnswer, _ object: Int) {
        guard let expired = response.member("expired", object) else { return nil }
        var leftOut = LeftOut()
        leftOut.noteExpiry(
            before: response.text("before_sequence", expired),
            recordedThrough: response.text("recorded_through", expired))
        guard let warning = leftOut.expiryWarning else { return nil }
        text = warning
    }

    /// On standard error.
    func print() { Warnings.print("warning: \(text)") }
}
