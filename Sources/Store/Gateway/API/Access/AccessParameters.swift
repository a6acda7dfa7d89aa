import Ledger
import Records

/// Parameters that tokens, roles, users and applications have in common.
enum AccessParameters {
    /// The name of an application or a role.
    static func slug(_ parameters: inout ParameterReader) -> String? {
        guard let slug = parameters.text(.slug) else { return nil }
        if Permission.isWord(Substring(slug)) { return slug }
        let detail =
            AuditorRole.slugs.contains(slug)
            ? "this is a built-in role, which cannot be changed"
            : "lower-case letters, digits and underscores"
        parameters.fault(.slug, .notAllowed, detail)
        return nil
    }

    /// Reads the parameter `reach`: the applications whose events a token or role covers.
    static func reach(_ parameters: inout ParameterReader) -> Reach? {
        switch parameters.set[.reach] {
        case .absent: return nil
        case .value: break
        case .text(let range):
            guard !range.isEmpty else { return nil }
            let slug = String(decoding: parameters.set.text[range], as: UTF8.self)
            if let reach = Reach.allCases.first(where: { $0.slug == slug }) { return reach }
        }
        parameters.fault(.reach, .unrecognized, "own or all")
        return nil
    }

    /// Rejects the first of the permissions that no route needs; false if there is one.
    static func requireKnown(
        _ permissions: [String], _ parameters: inout ParameterReader, _ state: GatewayState
    ) -> Bool {
        guard let unknown = permissions.first(where: { !state.router.permissions.contains($0) })
        else { return true }
        parameters.fault(.permissions, .unrecognized, "nothing asks for \(unknown)")
        return false
    }
}
