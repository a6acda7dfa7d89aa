import Linux
import Testing

struct MountEntryTests {
    private static let digits = String(repeating: "0f", count: 32)

    @Test(arguments: [
        ("/", "/", "overlay", true),
        ("/", "/var/lib/daybook", "tmpfs", true),
        ("/var/lib/docker/volumes/\(digits)/_data", "/var/lib/daybook", "ext4", true),
        (
            "/io.containerd.grpc.v1.cri/containers/1/volumes/\(digits)", "/var/lib/daybook", "xfs",
            true
        ),
        ("/pods/1/volumes/kubernetes.io~empty-dir/data", "/var/lib/daybook", "ext4", true),
        ("/var/lib/docker/volumes/daybook_db1-data/_data", "/var/lib/daybook", "ext4", false),
        ("/srv/\(digits)", "/var/lib/daybook", "ext4", false),
        ("/", "/var/lib/daybook", "ext4", false),
    ])
    func onlyLastingVolumesPass(root: String, point: String, type: String, isTemporary: Bool) throws
    {
        let entry = try #require(
            MountEntry("90 80 254:0 \(root) \(point) rw master:1 - \(type) /dev/vda rw"))
        #expect((entry.temporaryKind != nil) == isTemporary)
    }
}
