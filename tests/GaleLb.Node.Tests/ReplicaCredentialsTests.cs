using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Configuration.Options;
using GaleLb.Node.Hosting;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;

namespace GaleLb.Node.Tests;

[SupportedOSPlatform("linux")]
public sealed class ReplicaCredentialsTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly ManualTime _time = new();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Metadata_TokenIsRenewed_HasTheNewOne()
    {
        ReplicaCredentials credentials = Load("first");

        File.WriteAllText(_file, "# renewed\nsecond\n");

        credentials.Read(TimeProvider.System).Headers.GetValue("authorization").Should().Be("Bearer second");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("first\nsecond\n")]
    [InlineData("galelb1.web.0123")]
    public void Token_FileBecomesUnusable_StaysInUseWithOneWarning(string? text)
    {
        using StringWriter output = new();
        ReplicaCredentials credentials = Load("first");
        using ITimer? watch = credentials.WatchToken(_time, new NodeLog(output, _time));

        File.Delete(_file);
        if (text is not null)
            File.WriteAllText(_file, text);
        _time.Advance(CertificateWatch.Interval);
        _time.Advance(CertificateWatch.Interval);

        credentials.Read(_time).Headers.GetValue("authorization").Should().Be("Bearer first");
        output.ToString().Trim().Split('\n').Should().ContainSingle().Which.Should().Match($"*warning: the last token stays*{_file}*");
        File.WriteAllText(_file, "second");
        _time.Advance(CertificateWatch.Interval);
        output.ToString().Should().EndWith("has a token again\n");
        credentials.Read(_time).Headers.GetValue("authorization").Should().Be("Bearer second");
    }

    [Fact]
    public void Token_OfAClusterKeyIsOverwrittenByAnErrorMessage_StaysInUse()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 authority = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(500));
        string token = ClusterToken.Create("web", authority);
        ReplicaCredentials credentials = Load(token);

        File.WriteAllText(_file, "galectl: the token web exists\n");

        credentials.Read(_time).Headers.GetValue("authorization").Should().Be($"Bearer {token}");
    }

    [Theory]
    [InlineData("# none\n", "contains no token; expected one")]
    [InlineData("first\nsecond\n", "contains several tokens; expected one")]
    [InlineData("s\u00e9cret", "is not one line of printable ASCII; expected a token")]
    public void Load_FileWithoutOneToken_SaysSo(string text, string message) =>
        FluentActions.Invoking(() => Load(text)).Should().Throw<InvalidDataException>().WithMessage($"{_file}: {message}");

    [Theory]
    [InlineData(UnixFileMode.None, false)]
    [InlineData(UnixFileMode.OtherRead, true)]
    public void Watch_TokenThatOthersCanRead_Warns(UnixFileMode others, bool warns)
    {
        using StringWriter output = new();
        File.SetUnixFileMode(_file, UnixFileMode.UserRead | UnixFileMode.UserWrite | others);

        Load("token").Watch(_time, new NodeLog(output, _time)).Should().BeNull();

        output.ToString().Contains("warning: ", StringComparison.Ordinal).Should().Be(warns);
    }

    [Fact]
    public void Watch_WithoutCredentials_LogsNothing()
    {
        using StringWriter output = new();

        ReplicaCredentials.Load(new NodeSecurityOptions(), _time).Watch(_time, new NodeLog(output, _time)).Should().BeNull();

        output.ToString().Should().BeEmpty();
    }

    private ReplicaCredentials Load(string text)
    {
        File.WriteAllText(_file, text);
        return ReplicaCredentials.Load(new NodeSecurityOptions { NodeTokenFile = _file }, _time);
    }
}
