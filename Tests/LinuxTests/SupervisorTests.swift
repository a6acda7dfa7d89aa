import Glibc
import Testing

@testable import Linux

/// Tests of the notifications on a service manager's socket.
struct SupervisorTests {
    /// A socket as systemd has one, with an abstract name.
    private final class Socket {
        let name = "@daybook-test-\(Process.identifier)-\(UInt64.random(in: 0...UInt64.max))"
        private let number: Int32

        init() {
            number = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            let bytes = [0] + name.utf8.dropFirst()
            unsafe withUnsafeMutableBytes(of: &address.sun_path) {
                unsafe $0.copyBytes(from: bytes)
            }
            let length = socklen_t(2 + bytes.count)
            let code = unsafe withUnsafePointer(to: &address) { pointer in
                unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    unsafe bind(number, $0, length)
                }
            }
            precondition(code == 0, "bind: \(errno)")
        }

        deinit { close(number) }

        /// The next message; nil when there is none.
        func next() -> String? {
            var bytes = [UInt8](repeating: 0, count: 4_096)
            let count = unsafe recv(number, &bytes, bytes.count, Int32(MSG_DONTWAIT))
            return count < 0 ? nil : String(decoding: bytes.prefix(count), as: UTF8.self)
        }
    }

    @Test func `a service says when it serves, reloads and ends`() {
        let socket = Socket()
        let manager = Supervisor(socket: socket.name)
        manager.reload { #expect(socket.next() == nil, "it is not ready yet") }
        manager.ready("listens\nhere")
        #expect(socket.next() == "READY=1\nSTATUS=listens here")
        manager.reload {
            #expect(socket.next()?.hasPrefix("RELOADING=1\nMONOTONIC_USEC=") == true)
        }
        #expect(socket.next() == "READY=1")
        manager.stopping()
        #expect(socket.next() == "STOPPING=1")
        #expect(socket.next() == nil)
    }

    @Test func `signs of life end when one of several loops hangs`() {
        let socket = Socket()
        let manager = Supervisor(socket: socket.name, watchdogNanoseconds: 100)
        manager.beat("a", now: 1_000)
        #expect(socket.next() == "WATCHDOG=1")
        manager.beat("b", now: 1_010)
        #expect(socket.next() == nil, "a quarter of the time has not passed")
        manager.beat("a", now: 1_040)
        #expect(socket.next() == "WATCHDOG=1")
        for now: UInt64 in [1_070, 1_100, 1_300] { manager.beat("a", now: now) }
        #expect(socket.next() == nil, "b hangs")
        manager.beat("b", now: 1_301)
        #expect(socket.next() == "WATCHDOG=1")
    }

    @Test(arguments: [nil, "", "relative", "vsock:2:1"])
    func `without a socket that it knows nothing is said`(_ name: String?) throws {
        let manager = Supervisor(socket: name, watchdogNanoseconds: 100)
        manager.ready("listens")
        manager.beat("a", now: 1_000)
        #expect(try manager.during("works") { 7 } == 7)
    }
}
