using System.Collections.Immutable;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Layout;

public partial struct GaleDepartures
{
    public static GaleDepartures Of(ImmutableArray<ServiceId> services)
    {
        GaleDepartures departures = default;
        foreach (ServiceId id in services)
            departures.Services[id.Value >> 6] |= 1ul << (id.Value & 63);
        return departures;
    }

    /// <summary>Returns the services in the order of their ids.</summary>
    public readonly ImmutableArray<ServiceId> ToIds()
    {
        ImmutableArray<ServiceId>.Builder ids = ImmutableArray.CreateBuilder<ServiceId>();
        for (ushort id = 0; id < GaleLimit.ServicesMax; id++)
        {
            if (((Services[id >> 6] >> (id & 63)) & 1) != 0)
                ids.Add(new ServiceId(id));
        }

        return ids.ToImmutable();
    }
}
