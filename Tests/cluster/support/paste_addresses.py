"""Addresses for the FileMaker scripts, which the command line and the console must treat alike."""

LOCAL, PLAIN = ["own machine"], ["not HTTPS"]
LONGEST = "https://a.example/" + "p" * 982

# What is given, what the scripts get, and the words of the warning if there is one.
ACCEPTED: list[tuple[str, str, list[str]]] = [
    ("https://a.example:7400", "https://a.example:7400/api/v1/", []),
    ("HTTPS://A_1.example/", "https://A_1.example/api/v1/", []),
    ("https://a.example//day-book/~v.2/", "https://a.example/day-book/~v.2/api/v1/", []),
    ("https://a.example/daybook/api/v1/", "https://a.example/daybook/api/v1/", []),
    ("https://a.example:65535/console/", "https://a.example:65535/api/v1/", []),
    ("https://[2001:db8::1]:7400", "https://[2001:db8::1]:7400/api/v1/", []),
    ("https://127.example", "https://127.example/api/v1/", []),
    (LONGEST, LONGEST + "/api/v1/", []),
    ("http://a.example", "http://a.example/api/v1/", PLAIN),
    ("http://127.8.0.1:7400", "http://127.8.0.1:7400/api/v1/", LOCAL),
    ("https://LocalHost", "https://LocalHost/api/v1/", LOCAL),
    ("https://[0:0::1]", "https://[0:0::1]/api/v1/", LOCAL),
    ("http://0.0.0.0:7400", "http://0.0.0.0:7400/api/v1/", LOCAL),
]

REFUSED: list[str] = [
    *(
        "a.example:7400",
        "ftp://a.example",
        "https://",
        "https://:1",
        "https:///path",
        "https://bücher.example",
    ),
    *(f"https://a.example:{port}" for port in ("", "0", "07400", "65536", "-1", "1:2", "9" * 30)),
    *(
        f"https://{host}"
        for host in ("[", "[]", "[::1", "[::1]]", "[[::1]", "[::1]x", "::1", "[1.2.3.4]", "[:::]")
    ),
    *("https://ada:hunter2@a.example", "https://a.example/?token=hunter2", LONGEST + "p"),
    *(f"https://a.example/a{text}b" for text in (*"\"'\\¶$`&<> \t%#:", "]]>", "]]", "/../", "/./")),
]
