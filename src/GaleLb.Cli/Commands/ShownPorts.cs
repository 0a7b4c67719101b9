using GaleLb.Api;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary>Reads the ports of a service from an answer.</summary>
internal static class ShownPorts
{
    public static ServicePorts Of(ServiceDocument service) => service.Ports is [_, ..] listed
        ? ServicePorts.Of([.. listed.Select(port => (ushort)port)])
        : new((ushort)service.Port, (ushort)service.LastPort);
}
