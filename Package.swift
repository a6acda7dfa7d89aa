// swift-tools-version: 6.3
import PackageDescription

// Three rings (docs/ARCHITECTURE.md): words and bytes know nothing; deciders are pure; drivers own
// threads, clocks and descriptors. A target may import only what is listed for it here;
// `tools/tidy` compares the import lines with this table.

/// Names of test targets, between `|`. `tools/test` builds these alone with sanitizers.
let selectedTests: String? = Context.environment["DAYBOOK_TESTS"]

/// Whether a warning fails the build. Only the checks ask for that, because another compiler may
/// warn about more, and must not stop a user's build.
let isStrict: Bool = Context.environment["WARNINGS_AS_ERRORS"] == "true"

func settings(of name: String) -> [SwiftSetting] {
    var settings: [SwiftSetting] = [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .strictMemorySafety(),
    ]
    if isStrict { settings.append(.treatAllWarnings(as: .error)) }
    // Commands compile faster for size, and imports of files are no slower.
    if ["ClientCommands", "CommandLine", "StoreCommands"].contains(name) {
        settings.append(.unsafeFlags(["-Osize"], .when(configuration: .release)))
    }
    // Debug builds have the planted bugs, as switches that only tests and the simulator can turn on.
    settings.append(.define("PLANTED_BUGS", .when(configuration: .debug)))
    return settings
}

/// For vector code, which is slower than the plain kind unless it is optimized.
let alwaysOptimized: [CSetting] = [.unsafeFlags(["-O2"])]

/// The folders that hold the targets.
let groups: [String: [String]] = [
    "Sources/Store": [
        "ClusterClient", "Compaction", "Consensus", "Gateway", "Ledger", "Maintenance", "PeerWire",
        "Reading", "Records", "Replica", "RevisionTables", "SegmentLog", "Server",
    ],
    "Sources/Features": [
        "CConsole", "Columns", "Delivery", "EventFiles", "ExportFormat", "ExportVerification",
        "FileMakerLogs", "ImportSuggestions", "Monitoring", "Queries", "Transparency", "TreeFiles",
    ],
    "Sources/Operations": [
        "BucketWire", "Diagnosis", "Enrolment", "Restoration", "SegmentInspection", "StoreCommands",
        "Tar",
    ],
    "Sources/Commands": [
        "ClientCommands", "CommandLine", "daybook",
    ],
    "Sources/Base": [
        "BugZoo", "Bytes", "CChecksum", "CCommit", "CCurl", "CLinux", "Compression", "COpenSSL",
        "Crypto", "CSearch", "CZlib", "CZstd", "HTTPWire", "JSON", "Linux", "Times",
    ],
    "Tests/Support": [
        "ModelCheck", "Sampling", "Simulation",
    ],
]

func folder(of name: String) -> String {
    let group: String = groups.first { $0.value.contains(name) }?.key ?? "Sources"
    return "\(group)/\(name)"
}

func module(_ name: String, imports: [String] = []) -> Target {
    .target(
        name: name, dependencies: imports.map { .byName(name: $0) }, path: folder(of: name),
        swiftSettings: settings(of: name))
}

func tests(of name: String, imports: [String] = [], resources: [Resource] = []) -> Target {
    .testTarget(
        name: name + "Tests",
        dependencies: ([name, "Sampling"] + imports).map { .byName(name: $0) },
        resources: resources, swiftSettings: settings(of: name + "Tests"))
}

func program(
    _ name: String, path: String? = nil, exclude: [String] = [], imports: [String]
) -> Target {
    .executableTarget(
        name: name, dependencies: imports.map { .byName(name: $0) }, path: path, exclude: exclude,
        swiftSettings: settings(of: name))
}

let fuzzProgram: Target = program(
    "fuzz", path: "tools/fuzzer",
    imports: [
        "BucketWire",
        "Bytes", "Columns", "Compression", "Consensus", "Crypto", "Delivery", "Diagnosis",
        "Enrolment", "EventFiles", "ExportFormat", "ExportVerification", "FileMakerLogs", "Gateway",
        "HTTPWire",
        "ImportSuggestions", "JSON", "Ledger",
        "Maintenance", "Monitoring", "PeerWire", "Queries", "Reading", "Records", "Replica",
        "Restoration",
        "RevisionTables", "SegmentLog", "Simulation", "Tar", "Times", "Transparency",
    ])

/// libFuzzer brings its own `main`, and goes into one build alone (`tools/fuzz`). Otherwise the same
/// files are compiled with the tests, so that a change which breaks them fails at once.
let fuzzer: Target =
    if Context.environment["DAYBOOK_FUZZER"] != nil {
        fuzzProgram
    } else {
        .testTarget(
            name: fuzzProgram.name, dependencies: fuzzProgram.dependencies, path: fuzzProgram.path,
            swiftSettings: fuzzProgram.swiftSettings)
    }

let package = Package(
    name: "daybook",
    // These concern only the library. The server and the commands need Linux.
    platforms: [.macOS(.v15), .iOS(.v18)],
    products: [.library(name: "DaybookClient", targets: ["DaybookClient"])],
    targets: [
        // The library for other programs. Nothing of the server depends on it.
        .target(
            name: "DaybookClient",
            dependencies: [.byName(name: "CCurl", condition: .when(platforms: [.linux]))],
            swiftSettings: settings(of: "DaybookClient")),

        // C: the operating system and its libraries.
        .target(
            name: "CLinux", path: folder(of: "CLinux"),
            linkerSettings: [.linkedLibrary("backtrace")]),
        .target(name: "CChecksum", path: folder(of: "CChecksum"), cSettings: alwaysOptimized),
        .target(name: "CCommit", path: folder(of: "CCommit")),
        .target(name: "CCurl", path: folder(of: "CCurl")),
        .target(name: "CSearch", path: folder(of: "CSearch"), cSettings: alwaysOptimized),
        .target(name: "CConsole", path: folder(of: "CConsole"), exclude: ["files", "README.md"]),
        .systemLibrary(
            name: "COpenSSL", path: folder(of: "COpenSSL"), pkgConfig: "openssl",
            providers: [.apt(["libssl-dev"])]),
        .systemLibrary(
            name: "CZlib", path: folder(of: "CZlib"), pkgConfig: "zlib",
            providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(
            name: "CZstd", path: folder(of: "CZstd"), pkgConfig: "libzstd",
            providers: [.apt(["libzstd-dev"])]),

        // Words and bytes.
        module("BugZoo"),
        module("Bytes", imports: ["CChecksum", "CSearch"]),
        module("Compression", imports: ["CZlib", "CZstd"]),
        module("Crypto", imports: ["Bytes", "CChecksum", "COpenSSL"]),
        module("JSON", imports: ["Bytes"]),
        module(
            "EventFiles",
            imports: ["Bytes", "Compression", "Crypto", "JSON", "Records", "Times"]),
        module("ImportSuggestions", imports: ["Bytes", "EventFiles", "JSON", "Records", "Times"]),
        module("Records", imports: ["Bytes", "Crypto", "HTTPWire", "JSON"]),
        module("Times", imports: ["Bytes", "Records"]),
        module("Queries", imports: ["Bytes", "Records", "Times"]),
        module("FileMakerLogs", imports: ["Bytes", "Crypto", "JSON", "Records", "Times"]),
        module("Tar"),
        module("BucketWire", imports: ["Bytes", "Crypto", "HTTPWire", "Records", "Times"]),
        module("Transparency", imports: ["Bytes", "Crypto"]),

        // Deciders.
        module("HTTPWire", imports: ["Bytes"]),
        module("Consensus", imports: ["BugZoo", "Bytes", "Records"]),
        module("Ledger", imports: ["BugZoo", "Bytes", "Crypto", "Records", "Transparency"]),
        module("SegmentLog", imports: ["BugZoo", "Bytes", "Compression", "Crypto", "Records"]),
        module(
            "Compaction",
            imports: ["BugZoo", "Bytes", "Crypto", "Records", "SegmentLog", "Transparency"]),
        module("RevisionTables", imports: ["BugZoo", "Bytes", "Records", "SegmentLog"]),
        module(
            "Columns",
            imports: [
                "Bytes", "Compression", "Crypto", "CSearch", "Records", "RevisionTables",
                "SegmentLog",
            ]),
        module(
            "TreeFiles",
            imports: ["BugZoo", "Bytes", "Crypto", "Records", "SegmentLog", "Transparency"]),
        module(
            "SegmentInspection",
            imports: ["Bytes", "Crypto", "RevisionTables", "Records", "SegmentLog", "Transparency"]),
        module(
            "Maintenance",
            imports: [
                "BugZoo", "Bytes", "Columns", "Compaction", "Crypto", "RevisionTables", "Records",
                "SegmentInspection", "SegmentLog", "Transparency", "TreeFiles",
            ]),
        module(
            "PeerWire",
            imports: ["Bytes", "Consensus", "Ledger", "Records", "Times", "Transparency"]),
        module(
            "Reading",
            imports: [
                "Bytes", "Columns", "Compression", "Consensus", "ExportFormat", "RevisionTables",
                "Ledger", "PeerWire", "Records", "SegmentLog",
            ]),
        module(
            "Replica",
            imports: [
                "BugZoo", "Bytes", "Columns", "Compaction", "Compression", "Consensus", "Crypto",
                "RevisionTables", "Ledger",
                "Maintenance", "PeerWire", "Reading", "Records", "SegmentLog", "Transparency",
                "TreeFiles",
            ]),
        module(
            "Restoration",
            imports: [
                "Bytes", "Compaction", "Crypto", "JSON", "RevisionTables", "Ledger", "Maintenance",
                "Records", "Replica", "SegmentInspection", "SegmentLog", "Transparency",
                "TreeFiles",
            ]),
        module(
            "ClusterClient",
            imports: ["BugZoo", "Bytes", "Crypto", "PeerWire", "Records", "Transparency"]),
        module(
            "Monitoring",
            imports: ["Bytes", "JSON", "Ledger", "PeerWire", "Queries", "Records", "Times"]),
        module(
            "Delivery",
            imports: [
                "BugZoo", "Bytes", "ClusterClient", "Crypto", "Diagnosis", "HTTPWire", "JSON",
                "Ledger",
                "Monitoring", "PeerWire", "Records", "Times",
            ]),
        module("Diagnosis", imports: ["Bytes", "JSON", "Records", "Times"]),
        module("Enrolment", imports: ["BugZoo", "Bytes", "Crypto", "Records"]),
        module(
            "ExportFormat",
            imports: [
                "Bytes", "Crypto", "HTTPWire", "JSON", "PeerWire", "Records", "Tar", "Transparency",
            ]),
        module(
            "Gateway",
            imports: [
                "Bytes", "ClusterClient", "Compression", "Crypto", "Delivery", "Diagnosis",
                "Enrolment", "ExportFormat",
                "HTTPWire", "JSON", "Ledger", "Monitoring", "PeerWire", "Queries", "Records",
                "SegmentLog", "Times", "Transparency",
            ]),
        module(
            "ExportVerification",
            imports: ["Bytes", "Crypto", "ExportFormat", "JSON", "Records", "Tar", "Transparency"]),

        // Drivers.
        module("Linux", imports: ["Bytes", "CCurl", "CLinux", "COpenSSL", "SegmentLog", "Times"]),
        module(
            "Server",
            imports: [
                "Bytes", "CConsole", "ClusterClient", "Columns", "Compression", "Consensus",
                "Crypto", "Delivery", "Diagnosis", "Enrolment", "Gateway", "HTTPWire",
                "JSON", "Ledger", "Linux", "Maintenance",
                "Monitoring", "PeerWire", "Reading", "Records", "Replica", "RevisionTables",
                "SegmentLog", "Times", "Transparency",
            ]),
        module(
            "CommandLine",
            imports: [
                "Bytes", "CCommit", "Compression", "Crypto", "Diagnosis", "ExportFormat",
                "HTTPWire", "JSON",
                "Linux", "PeerWire", "Queries", "Records", "Times",
            ]),
        module(
            "ClientCommands",
            imports: [
                "Bytes", "CConsole", "CommandLine", "Crypto", "Diagnosis", "EventFiles",
                "ExportFormat", "FileMakerLogs", "HTTPWire", "ImportSuggestions", "JSON", "Linux",
                "Monitoring", "PeerWire", "Queries", "Records", "Times",
            ]),
        module(
            "StoreCommands",
            imports: [
                "BucketWire", "Compression",
                "Bytes", "CommandLine", "Crypto", "Diagnosis", "ExportFormat", "ExportVerification",
                "HTTPWire", "JSON", "Linux", "Maintenance", "Records", "Replica", "Restoration",
                "RevisionTables", "SegmentInspection", "SegmentLog", "Tar", "Times", "Transparency",
                "TreeFiles",
            ]),
        module("Sampling"),
        module("ModelCheck", imports: ["BugZoo", "Consensus", "Records"]),
        module(
            "Simulation",
            imports: [
                "BugZoo", "Bytes", "Columns", "ClusterClient", "Compression", "Consensus", "Crypto",
                "Delivery", "HTTPWire",
                "RevisionTables", "Ledger",
                "Maintenance", "PeerWire", "Reading", "Records", "Replica", "SegmentLog",
                "Transparency", "TreeFiles",
            ]),

        // Programs.
        program(
            "daybook", path: folder(of: "daybook"),
            imports: [
                "Bytes", "ClientCommands", "Columns", "CommandLine", "Consensus", "Crypto",
                "Delivery", "Diagnosis", "Enrolment", "EventFiles", "Gateway", "HTTPWire", "JSON",
                "Linux",
                "Maintenance", "Records", "Replica", "Restoration", "RevisionTables",
                "SegmentInspection", "SegmentLog", "Server", "StoreCommands", "Tar", "Transparency",
            ]),
        program(
            "simulate", path: "tools/simulator", exclude: ["README.md"],
            imports: ["BugZoo", "Bytes", "JSON", "Linux", "ModelCheck", "Simulation"]),
        program(
            "compactbench", path: "tools/bench/compaction",
            imports: ["Bytes", "Compaction", "Crypto", "Records", "SegmentLog", "Linux"]),
        program(
            "parse-requests", path: "tools/conformance/parser",
            imports: ["Bytes", "HTTPWire", "JSON", "Linux"]),
        program("bench", path: "tools/bench/load", imports: ["Bytes", "Linux"]),

        // Tests mirror Sources.
        tests(of: "DaybookClient"),
        tests(of: "Bytes"),
        tests(of: "Compression", imports: ["Bytes"]),
        tests(of: "Crypto", imports: ["Bytes"]),
        tests(of: "JSON", imports: ["Bytes"]),
        tests(
            of: "EventFiles",
            imports: ["Bytes", "Compression", "ImportSuggestions", "JSON", "Records", "Times"]),
        tests(
            of: "Records", imports: ["Bytes", "Crypto", "JSON", "Queries", "Times"],
            resources: [.copy("Golden")]),
        tests(of: "FileMakerLogs", imports: ["Bytes", "JSON", "Records", "Times"]),
        tests(of: "Tar"),
        tests(of: "BucketWire", imports: ["Bytes", "Crypto", "Records"]),
        tests(
            of: "Monitoring",
            imports: ["Bytes", "Crypto", "Delivery", "Ledger", "PeerWire", "Records", "Times"]),
        tests(of: "Transparency", imports: ["Bytes", "Crypto"]),
        tests(of: "HTTPWire", imports: ["Bytes"]),
        tests(
            of: "Consensus", imports: ["BugZoo", "Bytes", "Records"],
            resources: [.copy("Scenarios")]),
        tests(of: "Ledger", imports: ["Bytes", "Crypto", "Records", "Transparency"]),
        tests(of: "SegmentLog", imports: ["Bytes", "Crypto", "Records", "Simulation"]),
        tests(
            of: "Compaction",
            imports: ["Bytes", "Crypto", "Records", "SegmentLog", "Simulation", "Transparency"]),
        tests(
            of: "RevisionTables",
            imports: ["Bytes", "Crypto", "Records", "SegmentLog", "Simulation"]),
        tests(
            of: "Columns",
            imports: ["Bytes", "Compression", "Crypto", "Records", "SegmentLog", "Simulation"]),
        tests(
            of: "TreeFiles",
            imports: ["Bytes", "Crypto", "Records", "SegmentLog", "Simulation", "Transparency"]),
        tests(
            of: "SegmentInspection",
            imports: ["Bytes", "Crypto", "Records", "SegmentLog", "Simulation"]),
        tests(
            of: "PeerWire",
            imports: [
                "Bytes", "Consensus", "Crypto", "Ledger", "Linux", "Queries", "Records",
                "SegmentLog", "Times",
            ]),
        tests(
            of: "Replica",
            imports: [
                "Bytes", "Columns", "Compaction", "Consensus", "Crypto", "Ledger", "Linux",
                "Maintenance", "PeerWire", "Queries", "Reading", "Records", "RevisionTables",
                "SegmentLog", "Simulation", "Times", "Transparency", "TreeFiles",
            ]),
        tests(
            of: "Restoration",
            imports: [
                "Bytes", "Crypto", "Ledger", "Records", "Replica", "SegmentInspection",
                "SegmentLog", "Simulation",
            ]),
        tests(of: "ClusterClient", imports: ["Bytes", "Crypto", "Ledger", "PeerWire", "Records"]),
        tests(
            of: "Delivery",
            imports: [
                "Bytes", "ClusterClient", "Crypto", "Diagnosis", "HTTPWire", "JSON", "Ledger",
                "Monitoring",
                "PeerWire", "Records", "Times",
            ]),
        tests(
            of: "Gateway",
            imports: [
                "Bytes", "ClusterClient", "Compression", "Crypto", "Delivery", "Diagnosis",
                "ExportFormat",
                "HTTPWire", "JSON", "Ledger", "PeerWire", "Queries", "Records", "Tar", "Times",
                "Transparency",
            ],
            resources: [.copy("Data")]),
        tests(
            of: "ExportVerification",
            imports: ["Bytes", "Crypto", "ExportFormat", "Records", "Tar", "Transparency"]),
        tests(of: "Enrolment", imports: ["BugZoo", "Bytes", "Crypto", "Records", "Simulation"]),
        tests(of: "Linux", imports: ["Crypto", "SegmentLog"]),
        tests(of: "ModelCheck", imports: ["Consensus", "Records"]),
        tests(
            of: "Simulation",
            imports: [
                "Bytes", "Compression", "Crypto", "Ledger", "PeerWire", "Records", "SegmentLog",
            ]),
        tests(
            of: "daybook",
            imports: [
                "Bytes", "ClientCommands", "CommandLine", "Crypto", "Delivery", "Diagnosis",
                "EventFiles", "Gateway", "HTTPWire", "ImportSuggestions", "JSON", "Linux",
                "Monitoring", "PeerWire", "Queries", "Records", "Replica", "SegmentInspection",
                "StoreCommands", "Tar", "Times",
            ]),
        tests(
            of: "Server",
            imports: [
                "Bytes", "Columns", "Compression", "Crypto", "Delivery", "Gateway", "HTTPWire",
                "Linux", "Records", "Replica", "SegmentLog", "Times",
            ]),
        fuzzer,
    ],
    swiftLanguageModes: [.v6]
)

// Keeps the selected tests, what they import, and nothing else.
if let tests = selectedTests {
    var needed: Set<String> = []
    var found = Set(tests.split(separator: "|").map(String.init))
    while !found.isEmpty {
        needed.formUnion(found)
        let imported = package.targets.filter { found.contains($0.name) }.flatMap(\.dependencies)
        found = []
        for case .byNameItem(let name, _) in imported where !needed.contains(name) {
            found.insert(name)
        }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}
