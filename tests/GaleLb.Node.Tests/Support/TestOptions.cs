using System.Net;
using GaleLb.Configuration.Options;

namespace GaleLb.Node.Tests.Support;

/// <summary>Creates the options of a node like those from a configuration file. Tests set only the values that matter to them.</summary>
internal static class TestOptions
{
    public static NodeOptions Create(
        IEnumerable<int>? replicaPorts = null, ushort servicePort = 0, TcpCheckTarget? tcp = null, string[]? services = null,
        TimeSpan? checkInterval = null,
        int fall = 1) =>
        new(
            [.. (replicaPorts ?? [7070]).Select(port => new LoadBalancerAddress("127.0.0.1", (ushort)port))],
            new NodeIdentityOptions
            {
                Name = "node-1",
                Ip = IPAddress.Loopback,
                ServicePort = servicePort,
                Weight = 70,
                Services = [.. services ?? []],
            },
            new HealthCheckOptions
            {
                Tcp = tcp,
                Interval = checkInterval ?? TimeSpan.FromSeconds(2),
                Timeout = TimeSpan.FromSeconds(1),
                Fall = fall,
            },
            new NodeForwardingOptions(),
            new NodeSecurityOptions());
}
