import JSON

/// A request of a common operation, with the response that a server gave. A test sends them all.
struct OperationExample: Sendable {
    enum Body: Sendable {
        case object(String)
        /// NDJSON, without its last line feed.
        case lines(String)

        /// The value of `example`; nil if the body is of another media type.
        func json(as mediaType: String) -> RawJSON? {
            switch self {
            case .object(let text): mediaType == "application/json" ? RawJSON(text) : nil
            case .lines(let text):
                mediaType == "application/x-ndjson" ? RawJSON((text + "\n").jsonBytes) : nil
            }
        }
    }

    /// Those of the path and the query.
    var parameters: [String: any JSONValue & Sendable] = [:]
    var request: Body?
    let response: Body

    /// The examples, by the name of their operation.
    static let all: [String: OperationExample] = [
        "create_event": post, "post_events": bulk, "get_event": read,
        "replay_events": replay, "search_events": search, "count_events": count,
        "create_subscription": subscription, "get_subscription_events": page,
        "acknowledge_subscription": acknowledgement, "post_compactions": preview,
        "get_cluster": status,
    ]

    private static let post: OperationExample = .init(
        request: .object(
            """
            {"unique_id":"import-0104","script_name":"Nightly import","host_name":"fm1",\
            "file_name":"Invoices","start_time":"2027-01-04T02:30:00Z","application":"planox2"}
            """),
        response: .object(
            """
            {"code":200,"status":"action-successful","message":"Recorded.",\
            "data":{"unique_id":"import-0104","sequence":2,"revision":1,\
            "recorded_at":"2027-01-09T15:42:48.366635Z","duplicate":false,\
            "leaf_hash":"8d60a5981ff94495b40faa2cda42c5b20f98ce2a13df6f50a510c027546c2418",\
            "salt":"00ace262ac140e7072738f19c7e278f0"},"request_id":"thun06n-9"}
            """))

    private static let bulk: OperationExample = .init(
        request: .lines(
            """
            {"unique_id":"import-0104","script_name":"Nightly import","host_name":"fm1",\
            "file_name":"Invoices","start_time":"2027-01-04T02:30:00Z","application":"planox2",\
            "stop_time":"2027-01-04T02:33:20Z","notes":[{"rows":1200}]}
            """),
        response: .lines(
            """
            {"code":200,"status":"action-successful","message":"Recorded.",\
            "data":{"unique_id":"import-0104","sequence":3,"revision":2,\
            "recorded_at":"2027-01-09T15:42:48.372853Z","duplicate":false,\
            "leaf_hash":"89c957efd2b9913a32199cf72cb11f7923a972f5b4f8dfffcb78f7fdaeb0873a",\
            "salt":"dd3f9b73716fb789d36f96590db6572b"}}
            """))

    private static let read: OperationExample = .init(
        parameters: ["unique_id": "import-0104"],
        response: .object(
            """
            {"unique_id":"import-0104","script_name":"Nightly import","host_name":"fm1",\
            "file_name":"Invoices","start_time":"2027-01-04T02:30:00Z",\
            "stop_time":"2027-01-04T02:33:20Z","notes":[{"rows":1200}],\
            "start_time_utc":"2027-01-04T02:30:00.000000Z",\
            "stop_time_utc":"2027-01-04T02:33:20.000000Z","duration_seconds":200,"outcome":"ok",\
            "sequence":3,"revision":2,"recorded_at":"2027-01-09T15:42:48.372853Z",\
            "leaf_hash":"89c957efd2b9913a32199cf72cb11f7923a972f5b4f8dfffcb78f7fdaeb0873a",\
            "application":"planox2","written_by":"956c25a854f26719",\
            "written_by_name":"founding administrator"}
            """))

    private static let replay: OperationExample = .init(
        parameters: ["host_name": "fm1", "fields": "unique_id,revision,outcome"],
        response: .lines(
            """
            {"unique_id":"import-0104","outcome":"running","sequence":2,"revision":1}
            {"unique_id":"import-0104","outcome":"ok","sequence":3,"revision":2}
            """))

    private static let search: OperationExample = .init(
        request: .object(
            """
            {"q":"host:fm1 outcome:ok","view":"summary","count":true}
            """),
        response: .object(
            """
            {"code":200,"status":"action-successful","message":"Found.",\
            "data":{"results":[{"unique_id":"import-0104","script_name":"Nightly import",\
            "start_time":"2027-01-04T02:30:00Z","stop_time":"2027-01-04T02:33:20Z",\
            "start_time_utc":"2027-01-04T02:30:00.000000Z",\
            "stop_time_utc":"2027-01-04T02:33:20.000000Z","duration_seconds":200,"outcome":"ok",\
            "sequence":3,"revision":2}],"count":1,"complete":true},"request_id":"thun06n-17"}
            """))

    private static let count: OperationExample = .init(
        request: .object(
            """
            {"q":"host:fm1","by":["script_name"],"percentiles":false}
            """),
        response: .object(
            """
            {"code":200,"status":"action-successful","message":"Counted.","data":{"count":1,\
            "running":0,"seconds":200.000,"longest_seconds":200.000,"longest_sequence":3,\
            "failed":0,"first_start_time":"2027-01-04T02:30:00.000000Z",\
            "last_start_time":"2027-01-04T02:30:00.000000Z",\
            "values":{"script_name":[{"value":"Nightly import","count":1,"running":0,\
            "seconds":200.000,"longest_seconds":200.000,"longest_sequence":3,"failed":0,\
            "first_start_time":"2027-01-04T02:30:00.000000Z",\
            "last_start_time":"2027-01-04T02:30:00.000000Z"}]},"others":{"script_name":0},\
            "complete":true},"request_id":"thun06n-19"}
            """))

    private static let subscription: OperationExample = .init(
        request: .object(
            """
            {"name":"warehouse","q":"host:fm1","from":"0"}
            """),
        response: .object(
            """
            {"name":"warehouse","application":"","filters":[],"q":"host:fm1","reach":"all",\
            "made_by":"956c25a854f26719","created_at":"2027-01-09T15:42:48.414707Z",\
            "next_sequence":0}
            """))

    private static let page: OperationExample = .init(
        parameters: ["name": "warehouse", "limit": 1],
        response: .object(
            """
            {"events":[{"unique_id":"import-0104","script_name":"Nightly import",\
            "host_name":"fm1","file_name":"Invoices","start_time":"2027-01-04T02:30:00Z",\
            "start_time_utc":"2027-01-04T02:30:00.000000Z","outcome":"running","sequence":2,\
            "revision":1,"recorded_at":"2027-01-09T15:42:48.366635Z",\
            "leaf_hash":"8d60a5981ff94495b40faa2cda42c5b20f98ce2a13df6f50a510c027546c2418",\
            "application":"planox2","written_by":"956c25a854f26719",\
            "written_by_name":"founding administrator"}],"sequence":2,\
            "lease":"9fc781fc81cd5d35ef6654143ee282d1","generation":1799509368414707,\
            "caught_up":false}
            """))

    private static let acknowledgement: OperationExample = .init(
        parameters: ["name": "warehouse"],
        request: .object(
            """
            {"sequence":2,"lease":"9fc781fc81cd5d35ef6654143ee282d1",\
            "generation":1799509368414707}
            """),
        response: .object(
            """
            {"name":"warehouse","application":"","filters":[],"q":"host:fm1","reach":"all",\
            "made_by":"956c25a854f26719","created_at":"2027-01-09T15:42:48.414707Z",\
            "next_sequence":3,"read_until":"2027-01-09T15:43:48.434269Z"}
            """))

    private static let preview: OperationExample = .init(
        request: .object(
            """
            {"policy":"latest","dry_run":true}
            """),
        response: .object(
            """
            {"dry_run":true,"segments":[{"first_index":1,"generation":0,"events_kept":4,\
            "events_compacted":1,"events_erased":0,"bytes_before":3104,"bytes_after":3016,\
            "events_expired":0}],"effect":{"whole_events_gone":0,"directory_bytes":53248,\
            "segment_bytes":5088,"derived_bytes":45056,"preallocated_bytes":3104},"readers":[],\
            "next":null}
            """))

    /// Most optional members are left out.
    private static let status: OperationExample = .init(
        response: .object(
            """
            {"cluster_id":"981874aaba17d8e9c449160075ec4959","version":"0.8.0","leader":1,\
            "term":1,"serves":true,"disks_full":false,"survives_node_loss":false,"commit":9,\
            "next_sequence":5,"upgrade":{"rules":9,"since":1,"newest_rules":9,"waits_for":[]},\
            "doubted_settings":[],"nodes":[{"id":1,"address":"127.0.0.1:18461","reachable":true,\
            "role":"leader","term":1,"commit":9,"applied":9,"last_index":9,"next_sequence":5,\
            "log_bytes":2832,"segments":1,"archived_through":0,"disk_free_bytes":24765308928,\
            "disk_total_bytes":25272467456,"disk_watermark_bytes":167772160,"disk_low":false,\
            "bytes_per_day":0,"scrub_passes":0,"repaired_chunks":0,"repaired_entries":0,\
            "damaged_entries":"","compaction":{"run":0,"stage":"idle","swapped_through":0,\
            "settled":true,"events_compacted":0,"events_erased":0,"bytes_before":0,\
            "bytes_after":0,"events_expired":0},"member":"voter","lag_entries":0,\
            "position_known":true,"confirmed_sequence":5,"summary":{"state":"Leader",\
            "position":"Has all events","space":"23.0 GiB"}}],"findings":[],\
            "summary":{"headline":"Accepting events, with no known problem","outlook":""}}
            """))
}
