using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Tests.Support;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>Tests which callers each key of [security] admits. The private interface had the subnet 10.98.2.0/24 at the start.</summary>
public sealed class SecurityModuleTests : IDisposable
{
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData(false, null, "lo", "10.98.2.7", "127.0.0.7")]
    [InlineData(false, null, "removed", "10.98.2.7", "10.98.2.7")]
    [InlineData(false, "192.0.2.0/24", "lo", "192.0.2.7", "192.0.2.7")]
    [InlineData(true, "192.0.2.0/24", "lo", "192.0.2.7", "192.0.2.7")]
    [InlineData(true, null, "lo", "10.98.2.7 127.0.0.7 192.0.2.7", "10.98.2.7 127.0.0.7 192.0.2.7")]
    public async Task Nodes_ByCertificatesAndAllowedNodes_FollowTheInterfaceOnlyWithoutBoth(
        bool hasTls, string? allowed, string name, string atStart, string afterChange)
    {
        await using SecurityModule security = Of(
            Section(hasTls) with { AllowedNodes = allowed is null ? [] : [IPNetwork.Parse(allowed)] }, name);
        string[] callers = ["10.98.2.7", "127.0.0.7", "192.0.2.7"];
        Admitted().Should().Be(atStart);

        security.RefreshNodeSubnets();

        Admitted().Should().Be(afterChange);

        string Admitted() => string.Join(' ', callers.Where(caller => security.Nodes.Check(From(caller)).StatusCode == StatusCode.OK));
    }

    [Theory]
    [InlineData(null, false, false)]
    [InlineData("of-nodes", true, false)]
    [InlineData("of-operators", false, true)]
    public async Task Tokens_OfEachFile_OpenOnlyItsPort(string? token, bool opensNodePort, bool opensApi)
    {
        await using SecurityModule security = Of(new() { NodeTokenFile = FileWith("of-nodes"), ApiTokenFile = FileWith("of-operators") });
        DefaultHttpContext call = From("10.98.2.7");
        if (token is not null)
            call.Request.Headers.Authorization = $"Bearer {token}";

        security.Nodes.Check(call).StatusCode.Should().Be(opensNodePort ? StatusCode.OK : StatusCode.Unauthenticated);
        (security.Api.Refuse(call.Request) is null).Should().Be(opensApi);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Certificates_IfConfigured_AreWatchedAndRequiredOfReaders(bool hasTls)
    {
        await using SecurityModule security = Of(Section(hasTls));

        security.Start();

        (security.Api.Refuse(From("10.98.2.7").Request) is not null).Should().Be(hasTls);
        (security.CertificateHealth is not null).Should().Be(hasTls);
    }

    [Theory]
    [InlineData("10.98.2.7", false, true)]
    [InlineData("192.0.2.7", false, false)]
    [InlineData("192.0.2.7", true, true)]
    public async Task Nodes_DuringAChange_KeepTheNetworksOfTheirKindOfCall(string address, bool hasTls, bool isAdmitted)
    {
        await using SecurityModule security = Of(Section(hasTls: true) with { AcceptsPlain = true });
        DefaultHttpContext call = From(address);
        call.Features.Set(hasTls ? security.Tls : null);

        (security.Nodes.Check(call).StatusCode == StatusCode.OK).Should().Be(isAdmitted);
    }

    private static SecurityModule Of(LoadBalancerSecurityOptions options, string name = "lo") => new(
        options, "/nonexistent", new ReplicaIdentity(IPEndPoint.Parse(SoleReplica.Address), [], "127.0.0.1:5555", "1.0"),
        new LocalInterface(name, [new LocalAddress(IPAddress.Parse("10.98.2.1"), 24)]), Given.NewFacts(), new ManualTime(),
        NullLoggerFactory.Instance);

    private static DefaultHttpContext From(string address) =>
        new() { Connection = { RemoteIpAddress = IPAddress.Parse(address) }, Request = { Method = "GET", Path = "/api/v1/status" } };

    private LoadBalancerSecurityOptions Section(bool hasTls)
    {
        if (!hasTls)
            return new();
        _certificates.Issue("lb");
        string stem = Path.Combine(_certificates.Folder, "lb");
        return new() { CaFile = _certificates.CaPath, CertificateFile = $"{stem}.pem", KeyFile = $"{stem}.key" };
    }

    private string FileWith(string token)
    {
        string path = Path.Combine(_certificates.Folder, token);
        File.WriteAllText(path, token);
        return path;
    }
}
