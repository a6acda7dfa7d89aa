extension MailText {
    /// The message that tests the mail server's settings.
    package static let test: MailText = .init(
        testSubject: "Daybook: test message",
        body: "An administrator sent this message to check that Daybook can send mail.\n")

    private init(testSubject: String, body: String) {
        subject = testSubject
        self.body = body
        recipientName = ""
        tag = "daybook-test"
    }
}
