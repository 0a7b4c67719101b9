using System.Text;
using GaleLb.Platform.Credentials;

namespace GaleLb.Configuration.Tests;

public sealed class SecretTextTests
{
    private const string Secret = "7351926";
    private const string Token = $"galelb1.web.{Secret}0123456789abcdef0123456789abcdef012345678.MIIBkDCC";

    [Theory]
    [InlineData($"exec = 'check {Secret}'")]
    [InlineData($"on_hold = 'check {Secret}'")]
    [InlineData($"on_release = ['/bin/check', {Secret}]")]
    [InlineData($"exec = ['/bin/check', -p{Secret}]")]
    [InlineData($"exec = [\n'/bin/check',\np{Secret},\n]")]
    [InlineData($"exec = [\n'/bin/check'\n'p{Secret}'\n]")]
    [InlineData($"exec = \"check -p\"x{Secret}\" ping\"")]
    [InlineData($"exec = [\"/bin/check\", \"a\\q{Secret}\"]")]
    [InlineData($"exec = ['check {Secret}']")]
    [InlineData($"process = '/bin/mysqld --password={Secret}'")]
    [InlineData($"check = 'mysqladmin -p{Secret} ping'")]
    [InlineData($"check.password = x{Secret}")]
    [InlineData($"check.password_file = '{Secret}!'")]
    [InlineData($"check.steps = ['AUTH {Secret}']")]
    [InlineData($"check.headers = 'X-Key {Secret}'")]
    [InlineData($"check.type = 'http'\ncheck.headers.'X-Key: {Secret}' = ''")]
    [InlineData($"check.headers.'X-Key: {Secret}' = true")]
    [InlineData($"check.type = 'http'\ncheck.path = 'health?key={Secret}'")]
    [InlineData($"check.type = 'http'\ncheck.host = 'me:{Secret}@db'")]
    [InlineData($"[security]\napi_token_file = '{Token}'")]
    [InlineData($"[security]\napi_token_file = {Token}")]
    [InlineData($"[security]\ncluster_key = \"a\\n{Secret}\"")]
    [InlineData($"[security]\ncluster_key = '-----BEGIN X----- {Secret}'")]
    [InlineData($"[security]\nallowed_nodes = ['{Token}']")]
    [InlineData(Token)]
    [InlineData($"c2Vj{Secret}=")]
    [InlineData($"  c2V{Secret}== # of the nodes")]
    [InlineData($"[security]\r\nc2Vj{Secret}=\r\naccept_plain = true")]
    [InlineData($"check.password=x{Secret}")]
    [InlineData($"c2Vj{Secret}= for production")]
    [InlineData($"check = {{ c2Vj{Secret}= for production }}")]
    public void Mistake_WithASecret_IsReportedWithoutIt(string lines)
    {
        var result = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "eth0"
            public_interface = { net_interface_public = "eth0", failover = "arp" }
            load_balancer_quorum.addresses = [{ ip = "10.0.0.1", port = 9090 }]
            [[floating]]
            name = "db"
            addresses = ["192.0.2.9"]
            {{lines}}
            """));

        string.Join('\n', result.Errors).Should().Contain("expected").And.NotContain(Secret);
    }

    [Theory]
    [InlineData("[node]\nweight = 1 2", "node.weight")]
    [InlineData("[node]\nwieght = 1 2", "node")]
    [InlineData("load_balancer.addresses = [{ hostname = a }]", "load_balancer.addresses.hostname")]
    public void SyntaxError_InALineWithAKey_NamesItOnlyIfItIsKnown(string file, string key) =>
        ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes(file)).Errors.Should().ContainSingle().Which.Key.Should().Be(key);

    [Theory]
    [InlineData("/etc/c2VjcmV0c2VjcmV0/cmV0==", true)]
    [InlineData("0123456789ab", true)]
    [InlineData("/etc/0123456789a", false)]
    [InlineData("/etc/gale-missing/cluster-token", false)]
    [InlineData("secrets/node.secret", false)]
    public void FindTokenAsPath_MissingFile_HidesOnlyWhatLooksRandom(string path, bool isHidden) =>
        (SecretText.FindTokenAsPath(path) is not null).Should().Be(isHidden);

    [Theory]
    [InlineData(Token, false)]
    [InlineData("galelb1.token", true)]
    [InlineData("/etc/galelb1.example.com/my token", true)]
    public void TokenFile_OfANode_IsRefusedOnlyIfItIsAToken(string path, bool isValid)
    {
        var result = ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes(
            $"load_balancer.addresses = [{{ ip = '10.0.0.1' }}]\nsecurity.node_token_file = '{path}'"));

        result.Errors.IsEmpty.Should().Be(isValid);
        (SecretText.FindTokenAsPath(path) is null).Should().Be(isValid);
    }
}
