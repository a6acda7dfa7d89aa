import Records

/// The cases of scripts, monitors and incidents. `MonitorRouteTests` has callers with a narrow reach.
enum MonitorAccessCases {
    static let all: [AccessCase] = scripts + monitors

    /// A monitor that is there before anybody asks. Without an application it watches all.
    static func monitor(_ name: String, of application: String?) -> MonitorDefinition {
        var definition = MonitorDefinition(name: name, rule: MonitorRule())
        definition.delivery.targets = ["slack:ops"]
        if let application {
            (definition.rule.application, definition.rule.reach) = (application, .own)
        }
        return definition
    }

    private static let scripts: [AccessCase] = [
        AccessCase(route: "GET /v1/scripts"), AccessCase(route: "GET /v1/scripts/dismissals"),
        AccessCase(
            route: "GET /v1/scripts/detail", path: "?application=planox2&file_name=f&script_name=s"),
        dismissal("dismiss", of: "planox2"), dismissal("dismiss", of: "planoorder"),
        dismissal("undismiss", of: "planox2"), dismissal("undismiss", of: "planoorder"),
        dismissal("retire", of: "planox2"), dismissal("retire", of: "planoorder"),
        dismissal("unretire", of: "planox2"), dismissal("unretire", of: "planoorder"),
    ]

    private static func dismissal(_ verb: String, of application: String) -> AccessCase {
        let sequence: String = verb == "dismiss" ? #","sequence":0"# : ""
        let subject: String =
            verb.hasSuffix("retire") ? #""host_name":"h""# : #""problem":"failing""#
        return AccessCase(
            route: "POST /v1/scripts/\(verb)", meaning: "a script of \(application)",
            body: #"{"application":"\#(application)","file_name":"f","script_name":"s","#
                + "\(subject)\(sequence)}")
    }

    private static let monitors: [AccessCase] = [
        AccessCase(route: "POST /v1/monitors", body: #"{"name":"new"}"#),
        AccessCase(route: "GET /v1/monitors"),
        AccessCase(route: "GET /v1/monitors/", path: "planox2"),
        AccessCase(route: "DELETE /v1/monitors/", path: "planox2"),
        AccessCase(
            route: "POST /v1/monitors/*/update", path: "planox2/update", body: #"{"failures":2}"#),
        AccessCase(
            route: "POST /v1/monitors/*/mute", path: "planox2/mute",
            body: #"{"until":"2030-01-01T00:00:00Z"}"#),
        AccessCase(route: "POST /v1/monitors/*/unmute", path: "planox2/unmute"),
        AccessCase(
            route: "POST /v1/monitors/*/remove-quiet-time", path: "planox2/remove-quiet-time",
            body: #"{"id":1}"#),
        AccessCase(route: "POST /v1/monitors/*/test", path: "everything/test"),
        AccessCase(
            route: "POST /v1/monitor-previews", meaning: "of all runs", body: #"{"failures":1}"#),
        AccessCase(
            route: "POST /v1/monitor-previews", meaning: "of planoorder",
            body: #"{"application":"planoorder"}"#),
        AccessCase(route: "GET /v1/incidents"),
        AccessCase(route: "GET /v1/targets"),
        AccessCase(
            route: "POST /v1/targets",
            body: #"{"name":"new","kind":"json","secret":"https://example.com/"}"#),
        AccessCase(
            route: "PUT /v1/targets/", path: "hook", body: #"{"secret":"https://example.com/"}"#),
        AccessCase(route: "DELETE /v1/targets/", path: "unused"),
        AccessCase(route: "POST /v1/targets/*/test", path: "hook/test", body: "{}"),
    ]
}
