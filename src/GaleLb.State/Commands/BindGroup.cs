using GaleLb.State.Formats;

namespace GaleLb.State.Commands;

/// <summary>
/// Binds a group to a controller, and creates it if necessary. Requires state version <see cref="StateVersions.GroupBindings"/>.
/// </summary>
/// <param name="Former">The controller that the group had when a replica allowed this; empty for none.</param>
public sealed record BindGroup(string Group, string Controller, string Former) : GroupCommand(CommandKind.BindGroup, Group)
{
    internal static BindGroup Fields(scoped ref FieldCodec codec, BindGroup? value) =>
        new(codec.Text(value?.Group), codec.Text(value?.Controller), codec.Text(value?.Former));

    internal override Command WithoutCircumstances() => this with { Former = "" };
}
