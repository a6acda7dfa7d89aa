// What the document says of routes for people. A route without words is told by its name.

enum RouteWords {
    /// One line about the route; nil where its name says it.
    static func summary(_ action: RouteAction) -> String? {
        switch action {
        case .createEvent: "Record an event, or a further revision of one"
        case .readEvent: "Read the latest revision of an event, or another one"
        case .eventHistory: "Read all revisions of an event"
        case .indexEvents: "Search the newest revisions of events"
        case .eraseEvent, .eraseNative: "Erase an event with all its revisions"
        case .eraseRecords:
            "Erase the records of exports, reads and subscriptions that quote a text"
        case .appendEvents: "Record many events: one answer a line, in order"
        case .dryRunEvents: "Read many events as they would be recorded, and record none"
        case .replayEvents: "Read the log in sequence order, as lines"
        case .exportEvents: "Export events for spreadsheets and other programs; it is put on record"
        case .nativeEvent: "Read an event, or with `history` all its revisions as lines"
        case .createToken: "Make a token; its secret is shown once"
        case .revokeToken: "End a token for good"
        case .createSession: "Log in with a password"
        case .readSession: "Read the session that the request comes with, or another"
        case .deleteSession: "Log out, or end another session"
        case .registerClient: "Register the session's user as a client"
        case .changePassword: "Change the password of the session's user; all its sessions end"
        case .deployService, .deployRoute: "Serve again what was withdrawn"
        case .withdrawService, .withdrawRoute: "Stop serving, until it is deployed again"
        case .cluster: "What this gateway has heard of the nodes"
        case .permissions: "What a token, a user or a role may do, and what it reaches with it"
        case .readSettings: "Read the settings of the cluster"
        case .updateSettings: "Change the settings of the cluster"
        case .transfer: "Make another node the leader"
        case .seal: "End the open segment, for a backup"
        case .clusterFiles: "Read a piece of a node's archive, for a backup"
        case .addMember: "Take in a node as a learner"
        case .moveMember: "Give a member another address"
        case .promoteMember: "Make a learner a voter"
        case .removeMember: "Take a node out of the cluster"
        case .indexMembers: "List the members"
        case .finishUpgrade: "Give the log the newest rules, when all know them"
        case .compact: "Begin a run of compactions, or say what it would do"
        case .indexHolds: "List the legal holds"
        case .addHold: "Put an event under a legal hold"
        case .removeHold: "End a legal hold"
        case .createSubscription: "Have the log remember which events a reader has taken"
        case .indexSubscriptions: "List the subscriptions of the application"
        case .indexAllSubscriptions: "List all subscriptions, and how far each is behind"
        case .deleteSubscription: "Forget a subscription"
        case .readSubscription: "Read the next events of a subscription"
        case .acknowledge: "Say which events of a subscription were taken"
        case .aboutSelf: "Say who the token belongs to, and what it may do"
        case .volume: "Say where the log was at some times, which counts what was recorded"
        case .createSink: "Have gateways hand events to a receiver"
        case .indexSinks: "List the sinks, and how far each is behind"
        case .deleteSink: "Deliver nothing more to a sink, and forget it"
        case .pauseSink: "Deliver nothing to a sink until it is resumed"
        case .resumeSink: "Go on delivering to a sink"
        case .updateSink: "Change a sink's address, conditions or options"
        case .indexSkipped: "List the events that a sink has skipped"
        case .resendSkipped: "Send a sink's skipped events again"
        case .dismissSkipped: "Forget a sink's skipped events"
        case .testSink: "Hand a test event to a sink's receiver"
        case .checkpoint: "Read the newest signed checkpoint of the tree over all events"
        case .logKey: "Read the key that checkpoints are signed with"
        case .inclusionProof: "Prove to others that an event is in the log"
        case .tile: "Read a tile of the tree, or the leaf entries of one"
        case .live: "Whether the process runs its loop"
        case .ready: "Whether requests can be served, and why not"
        case .metrics: "Metrics as Prometheus text"
        case .openAPI: "This document"
        default: nil
        }
    }

    /// Answers that come in pieces for as long as they take.
    static func isStreaming(_ action: RouteAction) -> Bool {
        switch action {
        case .appendEvents, .dryRunEvents, .replayEvents, .exportEvents: true
        default: false
        }
    }

    /// What takes something away, or changes who may do what or which nodes there are.
    static func isDestructive(_ route: Route) -> Bool {
        switch route.action {
        case .seal, .transfer, .addMember, .moveMember, .promoteMember, .finishUpgrade, .compact:
            true
        default:
            ["delete", "erase", "revoke", "withdraw"].contains(route.permission?.action ?? "")
        }
    }
}
