import JSON
import Ledger
import Records

extension GatewayCore {
    /// Who asks, and what it may do: what a program needs to offer no more than that.
    func answerSelf(_ credential: Credential) -> Answer {
        let authority = credential.authority
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("kind", credential.session == nil ? "token" : "session", to: &body)
        object.member("id", credential.id.description, to: &body)
        object.member("application", credential.application, to: &body)
        if let user = credential.session.flatMap({ directory?.user($0.user) }) {
            object.member("email", user.email, to: &body)
            let names = [user.firstName, user.lastName].filter { !$0.isEmpty }
            object.member("name", names.joined(separator: " "), to: &body)
        } else if let token = directory?.token(credential.id) {
            object.member("name", token.name, to: &body)
        }
        object.name("expires_at", to: &body)
        if let expiry = credential.session.flatMap({ directory?.expiry(of: $0) }) {
            JSONWriter.append(RFC3339.text(expiry), to: &body)
        } else {
            JSONWriter.appendNull(to: &body)
        }
        let names = RouteTable.names + ["administration/replay"]
        object.member(
            "permissions",
            names.filter { name in
                let parts = name.split(separator: "/").map(String.init)
                do throws(Refusal) {
                    try authorize(authority, (parts[0], parts[1]))
                    return true
                } catch { return false }
            }, to: &body)
        let mayExport: Bool = (try? access(credential, to: .completeExport)) != nil
        object.member("may_export_complete", mayExport, to: &body)
        object.close(to: &body)
        return Self.json(body)
    }
}
