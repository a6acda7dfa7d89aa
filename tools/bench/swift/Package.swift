// swift-tools-version: 6.3
import PackageDescription

// The Swift program of tools/bench/libraries. It depends on the library as a user's package does.
let package = Package(
    name: "library-bench",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "daybook", path: "../../..")],
    targets: [
        .executableTarget(
            name: "library-bench",
            dependencies: [.product(name: "DaybookClient", package: "daybook")], path: "Sources")
    ]
)
