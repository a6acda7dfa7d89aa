import JSON
import Ledger
package import Records

/// The stored record of an administrative event.
enum AuditRecord {
    /// Empty if it would be too long, which `RequestPlan.validated` refuses.
    static func encode(
        _ action: String, _ subject: String, _ details: any JSONValue, by credential: Credential
    ) -> [UInt8] {
        RecordEncoder.administration(
            action: action, subject: subject, details: TokenRedaction.redact(details.jsonBytes),
            application: credential.application,
            writtenBy: String(decoding: credential.writtenBy, as: UTF8.self)) ?? []
    }
}

extension GatewayState {
    package func origin(of author: TokenID, from source: RequestSource) -> RecordOrigin {
        let user = directory?.session(author)?.user ?? directory?.user(behind: author)
        return RecordOrigin(address: source.address, user: user)
    }

    package func origin(of plan: CommandPlan, from source: RequestSource) -> RecordOrigin {
        switch plan.command.change {
        case .directory(.createSession(let row, _)):
            RecordOrigin(address: source.address, user: row.user)
        case .directory(.signIn(let signIn)):
            RecordOrigin(address: source.address, user: signIn.session.user)
        default: origin(of: plan.command.author, from: source)
        }
    }
}
