namespace GaleLb.Cli.Tests.Import;

/// <summary>An imported check must pass at the same servers, or a note says why not.</summary>
public sealed class SameChecksTests
{
    public static TheoryData<WholeFile> Tls =>
    [
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check check-ssl ca-file @system-ca", "option httpchk",
                "http-check send hdr Host h",
            ],
            CheckHas = ["\"Host\" = \"h\""],
            Notes = ["3: must be resolved: *certificate names"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check check-ssl ca-file @system-ca verifyhost v", "option httpchk",
                "http-check send hdr Host h",
            ],
            CheckHas = ["host = \"v\"", "\"Host\" = \"h\""],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check check-ssl check-sni s", "option httpchk", "http-check send hdr Host h",
            ],
            CheckHas = ["host = \"s\"", "\"Host\" = \"h\""],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check", "option httpchk", "http-check connect ssl sni s",
                "http-check send hdr Host h",
            ],
            CheckHas = ["host = \"s\"", "\"Host\" = \"h\""],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check check-ssl check-send-proxy", "option tcp-check",
                "tcp-check connect port 9",
            ],
            Writes = ["check = { port = 9"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check check-ssl", "option tcp-check", "tcp-check connect default"],
            CheckHas = ["type = \"tls\""],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check check-ssl", "option pgsql-check user u"],
            CheckHas = ["type = \"postgresql\"", "tls = true", "login = false"],
            Notes = ["3: the check asks PostgreSQL"],
        },
    ];

    public static TheoryData<WholeFile> Dialogues =>
    [
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check", "option tcp-check", "tcp-check send info\\r\\n",
                "tcp-check expect string a", "tcp-check expect string b",
            ],
            CheckHas = ["{ expect = \"a\" }, { send = \"info\\r\\n\" }, { expect = \"b\" }"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 check", "option tcp-check", "tcp-check send STATUS\\n",
                "tcp-check expect string a", "tcp-check expect string b",
            ],
            Notes = ["7: must be resolved: *order of the answer"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check", "option tcp-check", "tcp-check send ü€\\xfc"],
            CheckHas = ["send_hex = \"c3bce282acfc\""],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check", "option httpchk", "http-check expect string \\xc3\\xbc"],
            CheckHas = ["expect = \"ü\""],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check", "option httpchk", "http-check expect string \\xfc"],
            Notes = ["3: must be resolved: *not UTF-8"],
        },
    ];

    [Theory]
    [MemberData(nameof(Tls))]
    public Task Import_CheckWithTls_KeepsItsNames(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Dialogues))]
    public Task Import_Dialogue_MatchesTheSameAnswers(WholeFile file) => file.VerifyAsync();
}
