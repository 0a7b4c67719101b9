using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>A service with the section and keys where it was defined, for error messages.</summary>
internal sealed record ServiceSection(
    ServiceDefinition Options, SectionValues Section, INamedKey PortKey, INamedKey AddressesKey,
    INamedKey ForwardingKey);
