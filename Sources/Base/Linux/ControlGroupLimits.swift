/// The resources that this process's control groups allow: the lowest limit of its own group and of
/// all ancestors, in cgroup v2 and v1. A file that is missing or cannot be parsed sets no limit.
package struct ControlGroupLimits: Sendable {
    /// The CPU quota in cores, rounded up; nil without one.
    package private(set) var cores: Int?
    /// Where the kernel starts to throttle or kill; nil without a limit.
    package private(set) var memoryBytes: Int?

    /// cgroup v1 writes "no limit" as a number near 2^63.
    private static let unlimitedBytes = 1 << 62
    /// Longest file that is read.
    private static let fileBytes = 16 * 1_024 * 1_024

    /// Reads the limits as they are now.
    package init() {
        let mounts = MountEntry.all
        for line in Self.lines("/proc/self/cgroup") {
            // hierarchy:controllers:path, without controllers in v2 (cgroups(7)).
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let controllers = fields[1].split(separator: ",")
            for mount in mounts where mount.serves(controllers) {
                for directory in mount.directories(upFrom: fields[2]) {
                    if controllers.isEmpty { readVersion2(directory) }
                    if controllers.contains("cpu") { readVersion1Quota(directory) }
                    if controllers.contains("memory") { readVersion1Memory(directory) }
                }
            }
        }
    }

    private mutating func readVersion2(_ directory: String) {
        let fields = Self.lines(directory + "/cpu.max").first?.split(separator: " ") ?? []
        if fields.count == 2 { limit(quota: Int(fields[0]), period: Int(fields[1])) }
        limit(bytes: Self.number(directory + "/memory.max"))
        limit(bytes: Self.number(directory + "/memory.high"))
    }

    private mutating func readVersion1Quota(_ directory: String) {
        limit(
            quota: Self.number(directory + "/cpu.cfs_quota_us"),
            period: Self.number(directory + "/cpu.cfs_period_us"))
    }

    private mutating func readVersion1Memory(_ directory: String) {
        limit(bytes: Self.number(directory + "/memory.limit_in_bytes"))
        // This one also covers ancestors that a container cannot see.
        let name = "hierarchical_memory_limit "
        for line in Self.lines(directory + "/memory.stat") where line.hasPrefix(name) {
            limit(bytes: Int(line.dropFirst(name.count)))
        }
    }

    private mutating func limit(quota: Int?, period: Int?) {
        guard let quota, let period, quota > 0, period > 0 else { return }
        cores = min(cores ?? .max, (quota - 1) / period + 1)
    }

    private mutating func limit(bytes: Int?) {
        guard let bytes, (1..<Self.unlimitedBytes).contains(bytes) else { return }
        memoryBytes = min(memoryBytes ?? .max, bytes)
    }

    private static func number(_ path: String) -> Int? { lines(path).first.flatMap { Int($0) } }

    private static func lines(_ path: String) -> [Substring] {
        let bytes = (try? SmallFile.read(path, limit: fileBytes)) ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }
}

// A mounted hierarchy of control groups. Its root is the mounted group: a container sees only its own subtree.
extension MountEntry {
    fileprivate func serves(_ controllers: [Substring]) -> Bool {
        guard let first = controllers.first else { return type == "cgroup2" }
        return type == "cgroup" && options.contains(first)
    }

    /// The directories of `group` and of its visible ancestors; none if it lies outside this mount.
    fileprivate func directories(upFrom group: Substring) -> [String] {
        let parts = group.split(separator: "/")
        let below = parts.dropFirst(root.count)
        guard parts.starts(with: root), !below.contains("..") else { return [] }
        return (0...below.count).map { point + "/" + below.prefix($0).joined(separator: "/") }
    }
}
