using System.Collections.Immutable;
using System.Net;

namespace GaleLb.Node.Forwarding;

/// <summary>A decapsulation program on an interface. Disposing detaches it.</summary>
internal interface IUnwrapper : IDisposable
{
    /// <summary>The interface and mode, followed by warnings, for the log.</summary>
    string Description { get; }

    /// <summary>Whether no other program has detached it.</summary>
    bool IsAttached { get; }

    /// <summary>Decapsulates packets to <paramref name="own"/> if the inner packet is for one of the services.</summary>
    void Hold(IPAddress own, ImmutableArray<IPAddress> services);

    /// <summary>Moves ahead of other programs in TC. Returns the names of those that stay ahead.</summary>
    string[] KeepFirst();

    /// <summary>Returns packet counts by result, as text for the log.</summary>
    string Count();
}
