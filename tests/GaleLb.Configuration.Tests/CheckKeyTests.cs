using GaleLb.Configuration.Options;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests the keys of the check of a service.</summary>
public sealed class CheckKeyTests
{
    private const string Head = """
        [private_interface]
        net_interface_private = "eth0"
        [public_interface]
        net_interface_public = "eth1"
        [load_balancer_quorum]
        addresses = [{ ip = "10.0.0.1", port = 9090 }]
        [[services]]
        name = "db"
        port = 53

        """;

    private const string Node = "[[nodes]]\nname = 'a'\nip = '10.0.0.2'\n";

    public static TheoryData<string, string> Valid => new()
    {
        {
            """steps = [{ send = "A {password}\r\n" }, { expect = "+" }, { send_hex = "00 FF" }, { expect_hex = "01" }], """
            + "password_file = 'p'",
            """type = "tcp", steps = [{ send = "A {password}\r\n" }, { expect = "+" }, { send_hex = "00 FF" }, { expect_hex = "01" }], """
            + "password_file = \"p\""
        },
        { """send = "\u0000" """, "type = \"tcp\", send = \"\0\"" },
        {
            """type = "http", method = "POST", headers = { X-B = "2", X-A = "1" }, expect = "up", user = "u" """,
            """type = "http", expect = "up", method = "POST", headers = { X-A = "1", X-B = "2" }, user = "u" """
        },
        {
            """type = "tls", host = "db", ca_file = "ca", cert_file = "c", key_file = "k" """,
            """type = "tls", host = "db", ca_file = "ca", cert_file = "c", key_file = "k" """
        },
        { """type = "dns", query = ".", query_type = "NS" """, """type = "dns", query = ".", query_type = "NS" """ },
        { """type = "mysql", user = "u", query = "DO 1" """, """type = "mysql", query = "DO 1", user = "u" """ },
    };

    [Theory]
    [MemberData(nameof(Valid))]
    public void Read_EachKey_IsKept(string keys, string expected)
    {
        ConfigurationResult<LoadBalancerOptions> result = Read($"check = {{ {keys} }}");

        result.Errors.Should().BeEmpty();
        result.Options!.Services.Single().HealthCheck!.ToString().Should().Be(expected.Trim());
    }

    [Theory]
    [InlineData("steps = 'PING'", "steps: is a string; expected a list of steps*")]
    [InlineData("steps = ['PING']", "steps[0]: is a string; expected a table with one of send, expect, send_hex, expect_hex")]
    [InlineData("steps = [{ send = 'a', expect = 'b' }]", "steps[0]: a table has 2 keys; expected a table with one of*")]
    [InlineData("steps = [{ sent = 'a' }]", "steps[0].sent: unknown key; did you mean send?")]
    [InlineData("steps = [{ send = 'a' }, { expect_hex = '0f0' }]", "steps: expect_hex of step 2: pairs of hexadecimal digits*")]
    [InlineData("steps = [{ expect = '' }]", "steps: expect of step 1: a text expected")]
    [InlineData("steps = [{ send = 'a' }], expect = 'b'", "steps: either steps, or send and expect, expected; not both")]
    [InlineData("steps = [{ send = '{password}' }]", "password_file: a file is expected, because the check sends {password}")]
    [InlineData("send = '{password}', expect = '{password}', password_file = 'p'", "expect: {password} can only be sent*")]
    [InlineData("send = 'a', password_file = 'p'", "password_file: it is not used*")]
    [InlineData("send = '{password}', password_file = '/etc/shadow'", "password_file: *expected the name of a file in secrets_directory*")]
    [InlineData("type = 'http', steps = [{ send = 'a' }]", "type: steps is for the types \"tcp\", \"tls\" and \"udp\", not for \"http\"")]
    [InlineData("type = 'http', ca_file = 'a'", "type: ca_file is for the types \"https\" and \"tls\", not for \"http\"")]
    [InlineData("type = 'http', method = 'GET /'", "method: a method in capital letters*")]
    [InlineData("type = 'http', method = 'HEAD', expect = 'a'", "expect: the answer to HEAD has no body*")]
    [InlineData("type = 'http', headers = { A = 1 }", "headers.A: 1 is an integer; expected text")]
    [InlineData("type = 'http', headers = { A = \"1\\r\\nB: 2\" }", "headers: A: at most 1024 ASCII characters on one line expected")]
    [InlineData("type = 'http', headers = { 'A:' = '1' }", "headers: the name of a header*")]
    [InlineData("type = 'http', headers = { A = '1', a = '2' }", "headers: a is listed twice")]
    [InlineData("type = 'http', headers = { Content-Length = '9' }", "headers: Content-Length depends on how the check sends*")]
    [InlineData("type = 'tls', cert_file = 'a'", "key_file: cert_file and key_file are expected together")]
    [InlineData("type = 'tls', ca_file = 'a', verify = false", "ca_file: it has no effect with verify = false*")]
    [InlineData("type = 'dns'", "query: a name that the server can resolve*")]
    [InlineData("type = 'dns', query = 'a..b'", "query: a name that the server can resolve*")]
    [InlineData("type = 'dns', query = 'a', query_type = 'AXFR'", "query_type: \"AXFR\" is not known; expected \"A\" or*")]
    [InlineData("type = 'mysql'", "user: the user to log in as is expected*")]
    [InlineData("type = 'mysql', user = 'u', expect = '1'", "expect: it needs query, which is missing")]
    public void Read_WrongKey_IsOneError(string keys, string expected) =>
        Read($"check = {{ {keys} }}").Errors.Should().ContainSingle().Which.ToString().Should().Match($"*services[0].check.{expected}");

    [Theory]
    [InlineData("type = 'udp'")]
    [InlineData("type = 'dns', query = 'a'")]
    public void Read_CheckThatSpeaksUdp_NeedsNoPort(string keys)
    {
        ConfigurationResult<LoadBalancerOptions> result = Read($"protocol = 'udp'\ncheck = {{ {keys} }}\n{Node}");

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
        result.Options!.Services.Single().EffectiveCheck.Should().Match<ServiceCheck>(check => check.Port == 0);
    }

    [Fact]
    public void Read_UdpServiceWithNodesAndNoCheck_DoesNotWarn() => Read($"protocol = 'udp'\n{Node}").Warnings.Should().BeEmpty();

    private static ConfigurationResult<LoadBalancerOptions> Read(string keys) => ConfigurationErrorTests.ReadLoadBalancer(Head + keys);
}
