import Ledger
import Records
import Times

/// Reads the parameters of the routes of applications.
enum ApplicationParameters {
    /// The slug of an application that must exist; empty if it is missing or malformed.
    static func existingSlug(_ parameters: inout ParameterReader, _ state: GatewayState) -> String {
        guard let slug = AccessParameters.slug(&parameters) else { return "" }
        if state.directory?.application(slug) == nil {
            parameters.fault(.slug, .unknownID, "no such application")
        }
        return slug
    }

    static func timeZone(_ parameters: inout ParameterReader, _ state: GatewayState) -> String? {
        guard let name = parameters.text(.timeZone) else { return nil }
        if TimeConventions.canBeZone(name), state.zones.contains(name) { return name }
        let hint: String =
            state.zones.nearest(to: name).map { "perhaps \($0)" }
            ?? "write it like Europe/Vienna or America/New_York"
        parameters.fault(.timeZone, .unrecognized, "this name is not known; \(hint)")
        return nil
    }

    static func dateOrder(_ parameters: inout ParameterReader) -> TimeConventions.DateOrder? {
        guard let slug = parameters.text(.dateOrder) else { return nil }
        let orders: [TimeConventions.DateOrder] = TimeConventions.DateOrder.allCases
        if let order = orders.first(where: { $0.slug == slug }) { return order }
        parameters.fault(.dateOrder, .unrecognized, orders.map(\.slug).joined(separator: ", "))
        return nil
    }

    /// The roles of a new application: the standard ones, or those of them that `roles` names, without
    /// the permissions that `maker` may not grant. Records give only roles that are named.
    static func initialRoles(
        of application: String, maker: Authority, _ parameters: inout ParameterReader,
        _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> [RoleRow] {
        let names: [String]? = parameters.texts(.roles, bytes)
        let standard: [RoleRow] = Directory.standardRoles(of: application, rules: state.logRules)
        if let names, !names.allSatisfy({ name in standard.contains { $0.slug == name } }) {
            parameters.fault(.roles, .unknownID, standard.map(\.slug).joined(separator: ", "))
        }
        return standard.filter { names?.contains($0.slug) ?? true }.map { role in
            var granted: RoleRow = role
            granted.permissions.removeAll { !maker.mayGrant($0) }
            granted.isAssignedOnly =
                names == nil && state.logRules.limitsClients
                && PersonRecords.all.contains { $0.slug == role.slug }
            return granted
        }
    }
}
