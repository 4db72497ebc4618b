"""Manifest of the site."""

from swarm_consensus.core.base.graph.access import Right, Use, offer
from swarm_consensus.core.base.graph.name import service
from swarm_consensus.core.manifest import ClientAttribute, Manifest, NodeSettings, Part, Verb

_READ = Right('read_site', Use.PUBLIC, 'See the locations of the site.')

MANIFEST = Manifest(
    name='site',
    consensus_settings=NodeSettings('settings:SiteSettings'),
    part=Part('node:SiteServices'),
    client=ClientAttribute(
        'site',
        'client:SiteMethods',
        'client:AsyncioSiteMethods',
        title='Site',
        exports=('client:SiteLocations', 'locations:Location'),
    ),
    verbs=(Verb('site', 'cli.site'),),
    schema='checks:SCHEMA',
    names=(
        service(
            'list_locations',
            'ListLocations',
            'List the locations of the site, or look one up.',
            stations=offer(_READ),
        ),
    ),
)
