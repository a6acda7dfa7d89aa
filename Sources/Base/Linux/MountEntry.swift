/// A line of /proc/self/mountinfo (proc(5)).
package struct MountEntry: Sendable {
    /// The mounted directory's path within its file system, in parts.
    let root: [Substring]
    let point: String
    let type: Substring
    let options: [Substring]

    package init?(_ line: Substring) {
        let fields = line.split(separator: " ", omittingEmptySubsequences: false)
        guard let dash = fields.dropFirst(6).firstIndex(of: "-"), dash + 3 < fields.count else {
            return nil
        }
        root = Self.unescaped(fields[3]).split(separator: "/")
        point = Self.unescaped(fields[4])
        (type, options) = (fields[dash + 1], fields[dash + 3].split(separator: ","))
    }

    /// The mount that holds `path`, or would; nil without /proc.
    package static func holding(_ path: String) -> MountEntry? {
        let full = ((try? Paths.resolved(path)) ?? (try? Paths.absolute(path)) ?? path) + "/"
        let holders = all.filter { $0.point == "/" || full.hasPrefix($0.point + "/") }
        // A later mount hides an earlier one at the same point.
        return holders.reversed().max { $0.point.count < $1.point.count }
    }

    /// A host with many containers has a long list.
    static var all: [MountEntry] {
        let bytes = (try? SmallFile.read("/proc/self/mountinfo", limit: 16 << 20)) ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").compactMap(Self.init)
    }

    /// The kind of a mount in a container, if its files do not outlast the container or its pod.
    package var temporaryKind: String? {
        if point == "/" { return "the container's own file system" }
        if type == "tmpfs" { return "a file system in memory" }
        if root.contains("kubernetes.io~empty-dir") { return "an emptyDir" }
        // Engines call a volume without a name by 64 hexadecimal digits.
        let isAnonymous = zip(root, root.dropFirst()).contains {
            $0 == "volumes" && $1.count == 64 && $1.allSatisfy(\.isHexDigit)
        }
        return isAnonymous ? "a volume without a name" : nil
    }

    /// The kernel writes space, tab, newline and backslash as a backslash and three octal digits.
    private static func unescaped(_ field: Substring) -> String {
        let pieces = field.split(separator: "\\", omittingEmptySubsequences: false)
        return pieces.dropFirst().reduce(String(pieces[0])) { text, piece in
            guard let code = UInt8(piece.prefix(3), radix: 8) else { return text + "\\" + piece }
            return text + String(Unicode.Scalar(code)) + piece.dropFirst(3)
        }
    }
}
