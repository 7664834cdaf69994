import { expect, it } from 'vitest';
import { newFlannel } from '../../model/components.ts';
import { isPublicImage } from './public-images.ts';

it.each([
  ['registry.k8s.io/coredns/coredns:v1.14.2', true],
  [newFlannel.image, true],
  ['docker.io/library/haproxy:3.2@sha256:ab12', true],
  ['ghcr.io/example/shop:1.0', false],
  ['registry.example.com:5000/kube-proxy:v1.36.3', false],
  ['registry.k8s.io.example.com/pause:3.10', false],
])('%s is public: %s', (image, isPublic) => {
  expect(isPublicImage(image)).toBe(isPublic);
});
